"""The specs of replication that explain findings about the controller alone."""
