"""The one engine of all random searches. It knows no subject.

A `Subject` makes a run from choices. A run with a violation gives a `Case`: a value that can be played again, that
offers simpler cases, and that can be saved. The engine owns the rest:

- `seeds`: runs seeds, in one process or in `workers`, and derives the verdict from what the runs have examined.
- `survey`: goes on after a violation, and keeps the shortest runs for each kind of violation.
- `shrinking`: the loop that shrinks any case. `choice_case` is the case of a subject that has none of its own.
- `saved` and `story`: the file of a failing run, and the text that tells it.
- `table`: what a subject needs to give verdicts in `logproof verify`, among it a control.

Source: the table of fuzzers in TigerBeetle, and the one engine of Hypothesis.
"""
