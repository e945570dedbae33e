"""Finds the steps of a trace in the logs of a system.

`files` finds the JSON object in each line, and `events` finds the step in each object, as the user's `settings` say.
"""
