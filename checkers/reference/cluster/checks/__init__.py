"""The checks of a run that span several areas, such as convergence and the histories of clients."""
