"""Rules for the requests about records: writes, reads and removals."""
