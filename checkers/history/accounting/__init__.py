"""Accounts for every message, group by group: acknowledged, delivered, missed, or not read yet."""
