"""Tests of whole servers in virtual time."""
