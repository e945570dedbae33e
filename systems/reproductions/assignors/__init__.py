"""The findings in assignors, shown with groups of unmodified consumers."""
