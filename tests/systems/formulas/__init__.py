"""Tests of the tables of models."""
