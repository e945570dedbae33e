"""A spec as the judge of an implementation: each step must be a step of the spec. This package knows no protocol."""
