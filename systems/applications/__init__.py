"""Searches for the fault that makes an unmodified application lose or repeat messages.

`application` says what is run and what it promises. A `trial` runs it once on a live cluster, with some `faults`.
`search` plans the trials, and makes a violation small and repeatable. `scenario_file` saves it.
"""
