"""Tests of Java in virtual time."""
