"""What controllers decide on: the records of the metadata log, and the placement of replicas."""
