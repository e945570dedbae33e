"""The checks of committed offsets that watch a run of the cluster."""
