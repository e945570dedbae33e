"""Drops each guard and each effect of the main specs in turn. A proof or a followed run must then fail."""
