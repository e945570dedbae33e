"""The checks of any broker."""
