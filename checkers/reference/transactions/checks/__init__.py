"""The checks of producers and transactions that watch a run of the cluster."""
