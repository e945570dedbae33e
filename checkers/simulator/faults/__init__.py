"""What can go wrong in a run: with nodes, the network, the cluster's operation, and clients. Each is an `Action`.

A fault with a duration ends by itself, and one without when the run is healed.
"""
