"""Tests of the part `clients`."""
