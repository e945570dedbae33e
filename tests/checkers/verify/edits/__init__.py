"""Tests of the advice after an edit of the model."""
