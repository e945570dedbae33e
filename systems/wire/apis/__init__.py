"""Translates each request of the wire into requests for a broker, and its responses back. `table` lists them."""
