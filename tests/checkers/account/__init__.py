"""Tests of the account of records."""
