"""The checks of replication and waiting times that watch a run of the cluster."""
