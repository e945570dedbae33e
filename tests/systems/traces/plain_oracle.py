"""An independent checker of traces, and random traces for it.

It uses the plain records of the language and nothing of `systems.traces`. After each line, it keeps every state in
which the spec can be, and it evaluates every property in full.
"""

from logproof.specs.language import NONE
from logproof.specs.language.faults import FAULT_ERRORS
from logproof.specs.language.schema import Scalar, Vector

STATES_MAX = 150


class TooManyStates(Exception):
    """The oracle gives up on a trace."""


def as_json(shape, value):
    if isinstance(shape, Scalar):
        if shape.optional and value == NONE:
            return None
        if shape.element is not None:
            return [as_json(shape.element, member) for member in range(value.bit_length()) if value >> member & 1]
        return bool(value) if shape.kind == "bool" else dict(shape.names).get(value, value)
    if isinstance(shape, Vector):
        return [as_json(shape.element, element) for element in value.values]
    if shape.is_counted:
        elements = [as_json(shape.slots.element, element) for element in value.elements]
        return next(iter(elements), None) if shape.is_optional else elements
    return {name: as_json(inner, value.values[name]) for name, inner in shape.fields}


def parameters_of(instance, step):
    shapes = dict(next(action for action in instance.actions if action.name == step.action).parameters)
    numbers = {name: as_json(shapes[name], value) for name, value in step.parameters}
    return numbers | {name: as_json(shape, element) for name, shape, element in step.taken}


class Oracle:
    """Checks traces of one instance."""

    def __init__(self, instance):
        self.instance = instance
        self.invariants = [instance.predicate(one) for one in instance.spec.invariants]
        self.step_properties = [instance.predicate(one) for one in instance.spec.step_properties]
        self.initial_states = list(instance.initial_states())
        self._moves = {}

    def moves(self, state):
        """Each step that the guards allow: action, parameters, next state, and whether the properties hold."""
        key = self.instance.encode(state)
        if key not in self._moves:
            self._moves[key] = list(self._all_moves(state))
        return self._moves[key]

    def _all_moves(self, state):
        for action in self.instance.actions:
            for binding in action.bindings():
                try:
                    after = self.instance.fire(state, action, binding)
                except FAULT_ERRORS:
                    continue
                if after is not None:
                    step = self.instance.step(action, binding).taken_in(state)
                    is_good = all(one(after) for one in self.invariants)
                    is_good = is_good and all(one(state, after) for one in self.step_properties)
                    yield action.name, parameters_of(self.instance, step), after, is_good

    def matched_lines(self, lines, hidden=()):
        """How many lines, from the first on, some behaviour matches."""
        states = [state for state in self.initial_states if all(one(state) for one in self.invariants)]
        for number, line in enumerate(lines):
            following = {}
            for state in self._closure(states, hidden):
                for action, parameters, after, is_good in self.moves(state):
                    if is_good and action == line["action"] and line["parameters"].items() <= parameters.items():
                        fields = as_json(self.instance.struct, after)
                        if all(fields[name] == value for name, value in line["state"].items()):
                            following[self.instance.encode(after)] = after
            if not following:
                return number
            states = list(following.values())
        return len(lines)

    def _closure(self, states, hidden):
        found = {self.instance.encode(state): state for state in states}
        pending = list(states)
        while pending:
            if len(found) > STATES_MAX:
                raise TooManyStates
            for action, _, after, is_good in self.moves(pending.pop()):
                if is_good and action in hidden and self.instance.encode(after) not in found:
                    found[self.instance.encode(after)] = after
                    pending.append(after)
        return list(found.values())


def random_trace(oracle, random, length, *, hidden=(), omits=0.3):
    """A walk that the guards allow, with gaps. Often, a line is then removed, repeated, moved or changed."""
    state = random.choice(oracle.initial_states)
    lines = []
    for _ in range(length):
        moves = oracle.moves(state)
        if not moves:
            break
        wanted = random.choice(sorted({move[0] for move in moves}))
        action, parameters, state, _ = random.choice([move for move in moves if move[0] == wanted])
        fields = as_json(oracle.instance.struct, state)
        if action not in hidden or random.random() < 0.2:
            parameters = {name: value for name, value in parameters.items() if random.random() >= omits}
            logged = {name: value for name, value in fields.items() if random.random() < 0.15}
            lines.append({"action": action, "parameters": parameters, "state": logged})
    if len(lines) > 2:
        first, second = random.sample(range(len(lines)), 2)
        change = random.choice(["none", "none", "remove", "repeat", "swap", "state"])
        if change == "remove":
            del lines[first]
        elif change == "repeat":
            lines.insert(first, lines[second])
        elif change == "swap":
            lines[first], lines[second] = lines[second], lines[first]
        elif change == "state":
            lines[first] = lines[first] | {"state": lines[second]["state"]}
    return lines
