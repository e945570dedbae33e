"""Searches for the fault that makes an unmodified application lose or repeat messages.

`application` says what is run and what it promises, and `records` reads its input. A `trial` runs it on a live cluster,
round after round: each round has new messages and some `faults`, and the `ledger` compares its outputs with those that
are expected. The `baseline` is a trial without faults, which teaches the application's pace and its requests. `search`
plans the rounds, and makes a violation small and repeatable. `scenario_file` saves it.

Messages reach the application through one of the `inputs`, and `payloads` translates those that are not JSON. `commits`
checks offsets, `aim` checks that a delayed fault has struck, and `setup_mistakes` ends a run that can tell nothing.
`patience` decides how long a trial waits. `symptoms` and `causes` explain a violation.
"""
