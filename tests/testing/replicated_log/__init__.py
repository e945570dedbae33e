"""The example project, whose tests must fail."""
