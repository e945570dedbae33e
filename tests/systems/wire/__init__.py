"""Tests of `systems/wire`."""
