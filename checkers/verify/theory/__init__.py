"""The mathematics as evidence: each formula is compared with runs that could refute it."""
