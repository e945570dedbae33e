"""Tests of the fixture `processes`."""
