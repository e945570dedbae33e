"""Runs of the reference cluster and of its controllers in a simulated world, and those who judge them."""
