"""Notices that the user's code has changed state which outlives its objects, such as a global."""
