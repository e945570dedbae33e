"""The main spec of offset commit, which the main specs of both protocols of groups include. Read `protocol` first."""
