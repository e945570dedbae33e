"""The programs that run within each release."""
