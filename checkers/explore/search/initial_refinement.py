"""Checks the first condition of a refinement: each initial state must be mapped to an initial state of the upper spec.

That state must also have the invariants of the upper spec.
If there are few initial states, plain Python maps them, otherwise compiled code.
"""

from collections.abc import Iterable
from contextlib import suppress
from functools import lru_cache

import numpy as np

from logproof.checkers.compiler.specs.compile import CompiledSpec, Form
from logproof.checkers.compiler.specs.successors import (
    BLANK,
    CURRENT,
    FLAGS,
    UPPER_BEFORE,
    UPPER_BLANK,
    Generator,
    Options,
    UpperSource,
)
from logproof.checkers.counterexample.faults import verdict_on_fault
from logproof.checkers.counterexample.refinement import RefinementCheck
from logproof.checkers.explore.search.batch import FAULTS
from logproof.checkers.explore.search.initial_states import Array, compiled_initial, initial_rows
from logproof.checkers.explore.search.properties import Properties
from logproof.checkers.results.verdict import Trace, Unknown, Violated
from logproof.specs.language import Record, Refinement
from logproof.specs.language.faults import FAULT_ERRORS, full_container
from logproof.specs.language.instance import Instance

DETAIL = "an initial state maps to no initial state"
IMAGE = f"up[{UPPER_BEFORE}]"


def initial_refinement(properties: Properties) -> Violated | Unknown | None:
    """The first initial state that is not mapped to an initial state of an upper spec."""
    instance = properties.instance
    has_many_states = properties.refinements and compiled_initial(instance) is not None
    for index, refinement in enumerate(instance.spec.refines):
        if refinement.name in properties.refinements:
            result = check_compiled(instance, index) if has_many_states else check_in_python(instance, refinement)
            if result is not None:
                lack = lack_of_room(instance, refinement, result.trace)
                return result if lack is None else lack
    return None


def lack_of_room(instance: Instance, refinement: Refinement, trace: Trace) -> Violated | Unknown | None:
    """The verdict if the mapping of an initial state finds a container full."""
    try:
        RefinementCheck(instance, refinement).map_state(trace.initial)
    except FAULT_ERRORS as error:
        if full_container(error):
            return verdict_on_fault(error, trace, refinement.name)
    return None


def check_in_python(instance: Instance, refinement: Refinement) -> Violated | None:
    """Check one refinement in plain Python."""
    check = RefinementCheck(instance, refinement)
    refused = (state for state in instance.initial_states() if not check.allows_initial(state))
    return next((violation_by(state, instance, refinement) for state in refused), None)


def violation_by(initial: Record, instance: Instance, refinement: Refinement) -> Violated:
    check = RefinementCheck(instance, refinement)
    detail = DETAIL
    with suppress(*FAULT_ERRORS):
        mapped = check.map_state(initial)
        if check.upper.is_initial(mapped):
            detail = f"an initial state maps to one that violates {check.broken_property(mapped)}"
    return Violated(refinement.name, Trace(initial, ()), detail)


def check_compiled(instance: Instance, index: int) -> Violated | None:
    """Check one refinement with compiled code. A state whose mapping meets a fault counts as a violation."""
    compiled = compile_mapping(Form(instance, Options(refinements=True)), index)
    upper = compiled.generator.uppers[index].instance
    allowed = frozenset(row.tobytes() for rows in initial_rows(upper) for row in np.unique(rows, axis=0))
    states, uppers, scratch = compiled.workspace()
    control = np.array(Properties.none_of(instance).control(deadlock=False), np.int64)
    for rows in initial_rows(instance):
        images = np.zeros((len(rows), upper.packing.words), np.uint64)
        cursor = np.zeros(1, np.int64)
        mapped_count = len(rows)
        try:
            compiled.module.map_rows(rows, images, states, uppers[index], scratch, control, cursor)
        except FAULTS:
            mapped_count = int(cursor[0])
        refused = first_not_in(images[:mapped_count], allowed)
        if refused is None and mapped_count < len(rows):
            refused = mapped_count  # the row that has met the fault
        if refused is not None:
            words = tuple(int(word) for word in rows[refused])
            return violation_by(instance.packing.decode(words), instance, instance.spec.refines[index])
    return None


def first_not_in(images: Array, allowed: frozenset[bytes]) -> int | None:
    """The index of the first row that is not allowed."""
    distinct, first = np.unique(images, axis=0, return_index=True)
    return min(
        (int(index) for row, index in zip(distinct, first, strict=True) if row.tobytes() not in allowed), default=None
    )


@lru_cache(maxsize=16)
def compile_mapping(form: Form, index: int) -> CompiledSpec:
    """Compile a module with `map_rows` for one refinement."""
    generator = Generator(form.instance, form.options)
    upper = generator.uppers[index]
    mapper = upper.translator_of(form.instance)
    mapping = mapper.name_of(upper.refinement.mapping)
    tables = (*generator.pack.tables(), *upper.pack.tables())
    translator = upper.translator_of(upper.instance)
    entry = map_rows(upper, mapping, upper.property_calls(translator, IMAGE))
    functions = (*mapper.texts, *translator.texts, *generator.pack.functions(), *upper.pack.functions(), entry)
    text = "\n\n".join([*tables, *functions]) + "\n"
    return CompiledSpec(form.instance, generator, f"{generator.spec.name}_mapping", text)


def map_rows(upper: UpperSource, mapping: str, invariants: Iterable[str]) -> str:
    """The source of `map_rows`, which maps the states of `rows` and packs the results into `images`.

    `at[0]` is the number of the current state. An image that lacks one of the `invariants` raises a fault.
    """
    words = upper.pack.word_names()
    lines = [
        "def map_rows(rows, images, states, up, scratch, control, at):",
        f"    s = states[{CURRENT}]",
        "    for i in range(rows.shape[0]):",
        "        at[0] = i",
        f"        states[{CURRENT}] = states[{BLANK}]",
        "        unpack(rows, i, s)",
        f"        {IMAGE} = up[{UPPER_BLANK}]",
        f"        {mapping}(s, {IMAGE}, control[{FLAGS}])",
        f"        {', '.join(words)}, = {upper.pack.call_pack(IMAGE)}",
        *(f"        images[i, {k}] = {word}" for k, word in enumerate(words)),
        *(f"        {line}" for line in upper.pack.order_messages(IMAGE)),
        *(f"        assert {call}" for call in invariants),
    ]
    return "\n".join(lines)
