"""The rules of the reference clients, as oracles that follow them in runs. They are not explored."""
