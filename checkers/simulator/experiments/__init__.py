"""Measurements on the reference cluster and its producer, with which formulas are compared."""
