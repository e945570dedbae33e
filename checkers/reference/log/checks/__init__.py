"""The checks of the log that watch a run of the cluster."""
