"""The checks of the controller quorum that watch a run of the cluster."""
