"""Trace validation: whether the steps that an implementation has logged are a behaviour of a spec.

`check.check_logged` is the entry. A trace takes this way:

- `reading` finds the `lines` in a system's logs. `streams` splits them by partition or group, and `orders` sorts them.
- `contracts` checks the five specs that are made for traces. Any other spec, and incomplete lines, are `searched`.
- `logged_steps` translates each line into the terms of the spec.
- `fitting` chooses the bounds, and `search` looks for a behaviour that matches the lines at these bounds.
- `machine` runs the functions of the spec on a `state` that is changed in place, so a step costs what it changes.
- `monitors` checks the properties where a step has changed something. `split_properties` and `reads` prepare that.
- `explanation` says why a line is refused.

Source: Cirstea, Kuppe, Loillier and Merz, Validating Traces of Distributed Programs Against TLA+ Specifications (2024).
"""
