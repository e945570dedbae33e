"""Tests of `checkers/explore/property_parts`."""
