"""The default faults of `nodes` and `processes` that lead to the situations of `specs.contract_situations`.

`view` has what the logged steps say of the nodes. A plan is a generator that begins faults and waits for steps.
`runner` runs one plan after the other, in real or in virtual time, and `replica_plans` has those for a replicated log.
"""
