"""A class that does what a release's spec does, from a table of its first steps."""

import ast
from inspect import Parameter, Signature

from walks import arguments_of, enabled_among, fields_of

import logproof

PROGRAMS_MAX = 60
LENGTH_MAX = 12


def call_of(action, arguments):
    ordered = {name: sorted(value) if isinstance(value, set) else value for name, value in sorted(arguments.items())}
    return f"{action}({ordered})"


def table_of(instance, initial, names):
    """All programs of some actions, up to the length at which they become too many.

    The table has the fields of each state as a Python literal, and the number of the next state for each call.
    """
    actions = [action for action in instance.actions if action.name in names]
    numbers = {instance.encode(initial): 0}
    states = [initial]
    calls = {}
    ends = [0]
    length = 0
    while ends and length < LENGTH_MAX and len(ends) <= PROGRAMS_MAX:
        for number in sorted(set(ends) - calls.keys()):
            calls[number] = {}
            for taken in enabled_steps(instance, states[number], actions):
                following = numbers.setdefault(instance.encode(taken.after), len(states))
                if following == len(states):
                    states.append(taken.after)
                calls[number][call_of(taken.action.name, arguments_of(instance, taken))] = following
        ends = [following for number in ends for following in calls[number].values()]
        length += 1
    return {
        "length": length - 1 if len(ends) > 5 * PROGRAMS_MAX and length > 1 else length,
        "methods": {action.name: [name for name, _ in action.parameters] for action in actions},
        "fields": [repr(fields_of(instance, state)) for state in states],
        "calls": [calls.get(number, {}) for number in range(len(states))],
    }


def enabled_steps(instance, state, actions):
    return enabled_among(instance, state, ((action, binding) for action in actions for binding in action.bindings()))


def class_of(table):
    """A class with the methods of a table. It refuses each call that the table lacks."""
    fields = list(map(ast.literal_eval, table["fields"]))

    class FromTable:
        number = 0

        def state(self):
            return fields[self.number]

    def method_of(action, parameters):
        def method(self, **arguments):
            method.__signature__.bind(self, **arguments)
            following = table["calls"][self.number].get(call_of(action, arguments))
            assert following is not None, f"is out of step: it was asked for {call_of(action, arguments)}"
            self.number = following

        kind = Parameter.POSITIONAL_OR_KEYWORD
        method.__signature__ = Signature([Parameter(name, kind) for name in ("self", *parameters)])
        return method

    for action, parameters in table["methods"].items():
        setattr(FromTable, action, method_of(action, parameters))
    return FromTable


def judge(case):
    table = case["table"]
    options = {"length": table["length"], "actions": case["actions"], "ablations": case["ablations"]}
    try:
        logproof.assert_in_step(case["spec"], class_of(table), **options, **case["bounds"])
    except AssertionError as error:
        return "unknown" if str(error).startswith("no verdict") else "violated", str(error)[:400]
    except Exception as error:  # noqa: BLE001 - whatever an old program gets is its verdict
        return "error", f"{type(error).__name__}: {error}"[:400]
    return "holds", ""
