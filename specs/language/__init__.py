"""The language that specs are written in: a typed, bounded state, actions that change it, and properties.

A complete spec of a lock:

    from logproof.specs.language import Id, Record, SetOf, Spec, action, bound, contains, count, insert, remove

    CLIENTS = bound("clients", 3, low=2, high=6, doc="clients that want the lock")
    CLIENT = Id("client", CLIENTS)

    class State(Record):
        holders = SetOf(CLIENT)

    @action(client=CLIENT)
    def acquire(s: State, client: int) -> bool:
        if count(s.holders) > 0:  # the guard
            return False
        s.holders = insert(s.holders, client)
        return True

    @action(client=CLIENT)
    def release(s: State, client: int) -> bool:
        if not contains(s.holders, client):
            return False
        s.holders = remove(s.holders, client)
        return True

    def one_holder(s: State) -> bool:
        return count(s.holders) <= 1

    SPEC = Spec(
        name="lock",
        doc="A lock.",
        state=State,
        initial=lambda s: None,
        actions=(acquire, release),
        invariants=(one_holder,),
    )

In a file `lock.py`, it is explored by `logproof explore lock.py:SPEC`.

The same functions are compiled and explored, called on symbolic values in proofs, and called on plain values to replay
a counterexample. So they use a small part of Python: ints, bools, `if`, records, loops over ranges and
containers, `all`, `any`, `sum`, `min` and `max`, `assert`, and calls of other such functions.

- The state is a `Record`, which declares each field once (`Int`, `OneOf`, `Bool`, `Id`, `Maybe`, `SetOf`, `Array`,
  `Seq`, `Nested`, `Bag`).
- An action returns False if its guard fails, and then leaves the state as it is. Otherwise it changes the state in
  place and returns True. An `assert` states what must never happen.
- Bounds (`bound`) and ablations (`ablation`) are constants of the module, like the CONSTANTS of TLA+. They get their
  values when the spec is instantiated. Spec functions read them as an int and a bool. A spec has those that its code
  reads, in the order in which they are declared.
- Functions and constants of an imported module are used by its name: `log.append(s.log, entry)`, `log.LIMIT`.
- A constant of the module may be a table: `CAPACITY = (2, 3, 1)` is read as `CAPACITY[j]` and `len(CAPACITY)`. Its
  elements may be rows of equal length. An index outside it is reported as an error, as it is for arrays.
- Tuples can be searched (`x in (A, B)`), swapped (`a, b = b, a`), compared in lexicographic order
  (`(epoch, end) < (other_epoch, other_end)`) and returned (`return a, b`).
- A `Seq` keeps its elements in order: `append(s.log, entry)`, `message = take(s.queue, 0)`, `truncate(s.log, n)`,
  `s.log[i]`, `len(s.log)`, `x in s.queue`, `s.log == s.other`. `add(s.log)` appends a new record and returns it.
- Records are values: `include(s.votes, Vote(term=t, voter=i))`, `Vote(term=t, voter=i) in s.votes`,
  `discard(s.votes, vote)`, `copy_of(vote, term=0)`. `@action(vote=ElementOf(State.votes))` takes any of them.
- A property that is declared with `for_each(p=PROCESS)` takes `p` after the state and must hold for each process.
- `OneOf` holds a member of an `IntEnum`, which is printed by its name. An `Int` can give names to its values, too.
- An action may declare the bounds that it `needs`, and its node with `step_of`. A field declares its node with
  `.state_of(...)` or `.message_of(...)`.
- A spec can include others: `compose(Include(log.SPEC, under="log"), ..., actions=(together(a, b),))`.

Source: TLA+ (Lamport, Specifying Systems) for the semantics of actions, fairness and stuttering; stateright for
`reachable` (its `sometimes`).
Left out: unbounded data, real time, probabilities.
"""

from logproof.specs.language.composition import compose
from logproof.specs.language.constants import (
    Ablation,
    Bound,
    Expect,
    Expression,
    Operand,
    SpecError,
    ablation,
    bound,
    evaluate,
)
from logproof.specs.language.elements import ElementOf
from logproof.specs.language.fields import (
    NONE,
    Array,
    Bag,
    BagOf,
    Bool,
    FieldType,
    Finding,
    Id,
    Int,
    Items,
    Maybe,
    Nested,
    OneOf,
    OutOfRange,
    Record,
    Seq,
    SeqOf,
    SetOf,
)
from logproof.specs.language.inclusion import Include
from logproof.specs.language.joint_steps import together
from logproof.specs.language.nodes import Node, Nodes, SharedLog
from logproof.specs.language.operators import (
    add,
    append,
    contains,
    copy_of,
    count,
    discard,
    include,
    insert,
    is_full,
    is_subset,
    members_of,
    remove,
    take,
    truncate,
)
from logproof.specs.language.spec import (
    Domain,
    Eventually,
    Fairness,
    HistoryVariables,
    Predicate,
    Refinement,
    Spec,
    Variant,
    action,
    enabled,
    for_each,
)
from logproof.specs.language.traits import Role, needs, not_local, step_of

__all__ = [
    "NONE",
    "Ablation",
    "Array",
    "Bag",
    "BagOf",
    "Bool",
    "Bound",
    "Domain",
    "ElementOf",
    "Eventually",
    "Expect",
    "Expression",
    "Fairness",
    "FieldType",
    "Finding",
    "HistoryVariables",
    "Id",
    "Include",
    "Int",
    "Items",
    "Maybe",
    "Nested",
    "Node",
    "Nodes",
    "OneOf",
    "Operand",
    "OutOfRange",
    "Predicate",
    "Record",
    "Refinement",
    "Role",
    "Seq",
    "SeqOf",
    "SetOf",
    "SharedLog",
    "Spec",
    "SpecError",
    "Variant",
    "ablation",
    "action",
    "add",
    "append",
    "bound",
    "compose",
    "contains",
    "copy_of",
    "count",
    "discard",
    "enabled",
    "evaluate",
    "for_each",
    "include",
    "insert",
    "is_full",
    "is_subset",
    "members_of",
    "needs",
    "not_local",
    "remove",
    "step_of",
    "take",
    "together",
    "truncate",
]
