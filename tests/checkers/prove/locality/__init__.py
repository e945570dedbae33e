"""Tests of `checkers/prove/locality`."""
