"""How the reference is checked for replication (REP) and waiting times (QUE)."""
