"""Checks the lines of one partition or one group against the contracts. `stream_check` is the entry.

A `follower` runs the actions of a contract's spec, and goes on after a broken rule. The watchers in `clients`,
`replicas`, `groups` and `commits` check the rules that need more than the spec's state. `catalogue` says which belong
to each contract, `beginning` handles a trace that begins in the middle of a run, `coverage` says which clauses were
examined, and `frames` shows the system before a violation.
"""
