"""The checks of groups that watch a run of the cluster."""
