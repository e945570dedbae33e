"""Translates each request of the wire into requests for a broker's door, and its responses back. `table` lists them."""
