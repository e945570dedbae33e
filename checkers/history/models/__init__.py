"""Which sequential model checks an operation, with which initial values, and what no model covers."""
