"""Tests for the plugin to judge. Some are broken on purpose, so only `test_end_of_test.py` runs them."""
