"""Traces of the contracts in one line: steps are separated by semicolons, and their parameters by blanks."""

import ast

import logproof
from logproof.systems.traces.contracts.catalogue import CONTRACTS
from logproof.systems.traces.description import actions_of

PARAMETERS = {}
for contract in CONTRACTS:
    for described in actions_of(contract.spec):
        PARAMETERS.setdefault(described.name, {}).update(described.parameters)


def steps_of(text, **keys):
    """`keys` are added to each line."""
    steps = []
    for action, *words in map(str.split, text.split(";")):
        values = (word if word.islower() and word.isalpha() else ast.literal_eval(word) for word in words)
        steps.append({"action": action, "parameters": dict(zip(PARAMETERS[action], values, strict=False)), **keys})
    return steps


def check(name, text, **options):
    (result,) = logproof.check_trace(steps_of(text), name, **options).specs
    return result


def broken_rules(result):
    return [mismatch.rule for spec in result.specs for mismatch in spec.violations]
