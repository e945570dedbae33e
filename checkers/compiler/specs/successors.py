"""The source of a compiled spec: its functions translated, packing and unpacking written out, one loop over all steps.

The generated module is written in the part of Python that `checkers.compiler.llvm` compiles.

Left out: storing and looking up states, which does not depend on the spec (`checkers.explore.search.hash_table`).
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import NamedTuple

from logproof.checkers.compiler.specs.canonical_form import CanonicalSource
from logproof.checkers.compiler.specs.collapse import WHOLE_WORDS_MAX, collapsed_words
from logproof.checkers.compiler.specs.encoding import PackSource
from logproof.checkers.compiler.specs.renaming import NO_SYMMETRY, Symmetry
from logproof.checkers.compiler.specs.twins import TOLD_APART, TwinSource
from logproof.checkers.compiler.specs.wide_states import CHAINED_WORDS_MAX, field_table, word_table
from logproof.checkers.compiler.translation.bindings import binding_count, binding_loops, refuse_too_many_steps
from logproof.checkers.counterexample.refinement import upper_instance
from logproof.specs.language import Refinement, Spec
from logproof.specs.language.encoding import WORD_BITS
from logproof.specs.language.instance import BoundAction, Instance
lazy from logproof.checkers.compiler.translation.covered_lines import CoveredLines
lazy from logproof.checkers.compiler.translation.language_check import check_language
lazy from logproof.checkers.compiler.translation.purity import Effects
lazy from logproof.checkers.compiler.translation.translate import Translator

PARTITION_BITS = 3
PARTITIONS = 1 << PARTITION_BITS
"""States are kept in so many tables by their hash; fixed, so that results don't depend on the number of workers."""

# What a task reports, by position: why it stopped, at which state, and on which property; which predicates it met.
REASON, POSITION, PROPERTY, MET, COUNTS = range(5)
"""From COUNTS on, a report has the count of each action, and then that of the states outside the constraints."""
DONE, BROKEN_INVARIANT, BROKEN_STEP, BROKEN_REFINEMENT, DEADLOCK, FULL = range(6)
# The input of a task, by position: ablation bits, then masks of properties and predicates, then what to do.
FLAGS, INVARIANTS, STEP_PROPERTIES, WANTED, REFINEMENTS, EXPAND, FIND_DEADLOCK, LINES = range(8)

END_OF_PACKING = "# The text up to here depends only on the state and the symmetry."

CURRENT, BLANK, SPARE, AFTER = range(4)
"""The records that a task works on, by position: the state, one at its defaults, one to rename in, successors."""
UPPER_BEFORE, UPPER_AFTER, UPPER_ATTEMPT, UPPER_BLANK = range(4)
"""Its records of an upper spec: the images of a step's two states, one to try an action in, one at its defaults."""


@dataclass(frozen=True, slots=True)
class Options:
    """What is compiled in besides spec and bounds."""

    symmetry: Symmetry = NO_SYMMETRY
    refinements: bool = False
    coverage: bool = False
    """Whether the code notes which lines have run, at the end of `control`. `_flags` is then that whole array."""
    doubted: tuple[str, ...] = ()
    """The names of the functions that must be shown to treat ids alike in each state. See `twins`."""


class StepViolation(NamedTuple):
    """The condition that the step from `s` to `t` breaks a property, and what `expand` reports then."""

    condition: str
    reason: int
    which: int
    """The index of the property within its kind."""


def ablation_names(spec: Spec) -> tuple[str, ...]:
    """The ablations in the order of their bits."""
    return tuple(ablation.name for ablation in spec.ablations)


class Generator:
    """Writes the module of one spec at given bounds."""

    def __init__(self, instance: Instance, options: Options) -> None:
        """The module serves every variant that has the same actions: ablations are flags."""
        self.instance = instance
        self.options = options
        self.spec = instance.spec
        self.actions = instance.actions
        refinements = self.spec.refines if options.refinements else ()
        uppers = [upper_instance(instance, refinement) for refinement in refinements]
        self.storage_bits = max(level.storage_bits for level in (instance, *uppers))
        """The width of the integers that unpacked states are made of."""
        self.pack = CanonicalSource(instance, options.symmetry, storage_bits=self.storage_bits)
        self.is_wide = instance.packing.words > CHAINED_WORDS_MAX
        self.may_collapse = instance.packing.words > WHOLE_WORDS_MAX
        self.repacks = self.is_wide and not instance.packing.bags and not options.symmetry.kinds
        """Whether states are packed and unpacked by their changes."""
        self.uppers = [
            UpperSource(self, k, refinement, upper)
            for k, (refinement, upper) in enumerate(zip(refinements, uppers, strict=True))
        ]
        self.twins = TwinSource(self.pack, options.doubted, len(uppers))

    # A module whose text is cached needs no translation, so what does that is imported on demand.

    @cached_property
    def effects(self) -> Effects:
        """What the functions of the spec write."""
        return Effects()

    @cached_property
    def translator(self) -> Translator:
        """The translated actions and properties. Raises SpecError for code outside the spec language."""
        translator = Translator.of(self.instance, record_bits=self.storage_bits)
        translator.covered = CoveredLines(LINES) if self.options.coverage else None
        check_language(self.instance, translator, self.effects)
        return translator

    @property
    def covered(self) -> CoveredLines | None:
        """The lines that note when they run."""
        return self.translator.covered if self.options.coverage else None

    def source(self) -> str:
        """The whole module. Raises SpecError where a state may have more steps than there is room for."""
        refuse_too_many_steps(self.spec, self.actions)
        uppers = [text for upper in self.uppers for text in upper.functions()]
        packing = [*self.pack.tables(), *self.pack.functions(), self.canonicalise(), END_OF_PACKING]
        body = [*uppers, *self.twin_functions(), self.expand()]
        tables = [text for upper in self.uppers for text in upper.pack.tables()]
        if self.repacks:
            fields = field_table(self.instance, self.storage_bits)
            tables += [f"fields = table({fields})", f"words = table({word_table(fields, self.pack.packing.words)})"]
        return "\n\n".join([*packing, *tables, *self.translator.texts, *body]) + "\n"

    def scratch_size(self) -> int:
        """The words of `scratch`: those for packing, then the packed successors, then the steps of twins."""
        successors = 0 if self.is_wide else self.successors_max() * (self.pack.packing.words + 1)
        return self.packing_words() + successors + 2 * self.twins.table_words

    def packing_words(self) -> int:
        """How many words packing needs: to sort messages and to tell elements apart, or for a wide state."""
        packings = [self.instance.packing, *(upper.instance.packing for upper in self.uppers)]
        longest = max((len(bag.places) for packing in packings for bag in packing.bags), default=0)
        return max(longest + sum(count for _, count in self.pack.symmetry.kinds) + 1, self.instance.packing.words)

    def twin_functions(self) -> Iterator[str]:
        """The functions that compare a state with its renamings."""
        twins = self.twins
        translator = self.translator
        if twins.predicates:
            always_checked = (*self.spec.constraints, *self.spec.reachable)
            masks = {predicate: f"control[{INVARIANTS}] & {1 << k}" for k, predicate in enumerate(self.spec.invariants)}
            yield twins.predicates_agree(
                [
                    ("True" if predicate in always_checked else masks[predicate], translator.predicate_name(predicate))
                    for predicate in twins.predicates
                ]
            )
        if twins.actions:
            yield twins.note_step([violation.condition for violation in self.step_violations()])
            yield twins.list_steps(
                [
                    (action, translator.name_of(action.source), self.effects.clean(action.source))
                    for action in twins.actions
                ]
            )
            yield twins.steps_agree()

    def twin_check(self, function: str, *, is_needed: bool) -> Iterator[str]:
        """Leave `expand` unless one of `twin_functions` finds that the renamings of `s` agree with it."""
        if is_needed:
            yield f"        if not {function}(s, after, {self.twins.context}):"
            yield from self.stop("            ", BROKEN_INVARIANT, TOLD_APART)

    def successors_max(self) -> int:
        """How many steps a state can have at most."""
        return sum(binding_count(action) for action in self.actions)

    def pack_state(self, state: str) -> Iterator[str]:
        """Pack a state in canonical form, and hash it as `hash_table.hash_state` does.

        This checks its ranges, and blanks the unused slots of its sequences. A wide state is packed into `scratch`.
        """
        words = self.pack.word_names()
        yield f"{self.pack.words()}, = {self.pack.call(state)}"
        if self.is_wide:
            yield from (f"scratch[{k}] = {word}" for k, word in enumerate(words))
            yield f"hashed = mix(sum_of_shares(scratch[:{len(words)}]), uint64(0))"
        else:
            yield "hashed = uint64(0)"
            yield from (f"hashed = mix(hashed, {word})" for word in words)

    def pack_successor(self) -> Iterator[str]:
        """Get the words and the hash of `t`, and set `is_changed` to whether it may differ from the state `i`."""
        if self.repacks:
            before, after = (f"(numbers_of({s}, 64), numbers_of({s}, {self.storage_bits}))" for s in "st")
            if self.pack.packing.needs_tidying:
                yield "make_blank(t)"
            # The checks of refinements overwrite `scratch`, so with them all its words count as changed.
            changed = f"0, {self.pack.packing.words}" if self.uppers else "low, high"
            yield f"added, low, high = repack({before}, {after}, fields, (source[row], scratch), ({changed}))"
            yield "is_changed = low < high"
            yield "hashed = mix(shares + added, uint64(0))"
            return
        if self.is_wide:
            yield from self.pack_state("t")
            yield "is_changed = 1"
            return
        yield from (f"{name} = {place}" for name, place in self.packed_places())
        differences = " | ".join(f"({word} ^ source[row, {k}])" for k, word in enumerate(self.pack.word_names()))
        yield f"is_changed = ({differences}) != 0"

    def packed_places(self) -> Iterator[tuple[str, str]]:
        """The variables for the words and the hash of successor `j`, each with its place in `scratch`."""
        names = [*self.pack.word_names(), "hashed"]
        for k, name in enumerate(names, self.packing_words()):
            yield name, f"scratch[j * {len(names)} + {k}]"

    def pack_ahead(self) -> Iterator[str]:
        """Pack and hash all successors before the first is emitted.

        The address to which one is emitted depends on its hash, and the processor would wait for it before it reads on.
        """
        yield "        for j in range(n):"
        yield from (f"            {line}" for line in self.pack_state("after[j]"))
        yield from (f"            {place} = {name}" for name, place in self.packed_places())

    def buffer_sizes(self) -> Iterator[str]:
        """The words of a state in `out`, and how many rows it has for each partition."""
        words = self.pack.packing.words
        yield "    is_collapsed = pool[1].shape[0] > 0"  # NO_POOL has no room for blocks
        if self.may_collapse:
            yield f"    width = {collapsed_words(words)} if is_collapsed else {words}"
        else:
            yield f"    width = {words}"
        yield f"    capacity = out.shape[0] // ({PARTITIONS} * (width + 2))"  # 2 for the hash and the parent

    def emit(self, parent: str, *, is_kept: str, collapse: Sequence[str]) -> Iterator[str]:
        """Put the packed state, with its hash and its parent, where its partition collects them.

        It stays there only if `is_kept` is 1. That is cheaper than a branch, which the processor could not predict.
        `collapse` has the statements that write a collapsed state.
        """
        whole = f"copy_array(out[at:], scratch[:{self.pack.packing.words}])"
        yield f"p = int64(hashed >> uint64({WORD_BITS - PARTITION_BITS}))"
        yield "used = filled[p]"
        yield "at = (p * capacity + used) * (width + 2)"
        if self.may_collapse:
            yield from ("if is_collapsed:", *(f"    {line}" for line in collapse), "else:", f"    {whole}")
        elif self.is_wide:
            yield whole
        else:
            yield from (f"out[at + {k}] = {word}" for k, word in enumerate(self.pack.word_names()))
        yield "out[at + width] = hashed"
        yield f"out[at + width + 1] = {parent}"
        yield f"filled[p] = used + {is_kept}"

    def canonicalise(self) -> str:
        """Emit the states `0..count-1` of `rows` themselves, in canonical form: to insert them, or to look them up."""
        collapse = f"collapse_state(scratch[:{self.pack.packing.words}], out[at:], pool)"
        return "\n".join(
            [
                "@unchecked",
                "def canonicalise(rows, count, parent, out, filled, states, scratch, pool):",
                f"    spare = states[{SPARE} : {SPARE + 1}]",
                *self.buffer_sizes(),
                "    for i in range(count):",
                f"        states[{CURRENT}] = states[{BLANK}]",
                f"        unpack(rows, i, states[{CURRENT}])",
                *(f"        {line}" for line in self.pack_state(f"states[{CURRENT}]")),
                *(f"        {line}" for line in self.emit("uint64(parent)", is_kept="1", collapse=[collapse])),
            ]
        )

    def expand(self) -> str:
        """Check the states `lo..hi-1` of `rows` and emit their successors; returns where it stopped.

        Stops early where `out` may not hold the successors of one more state (FULL), or at a broken property. State `i`
        is known as `i * stride + offset`. The successors of a state are all computed before the first is packed: a
        field that was just written can't be read as part of a longer chunk without a stall. With a pool, the rows of
        `rows` and `out` are collapsed. `whole` has room for two packed states.
        """
        states = "states, uppers" if self.uppers else "states"
        rest = "scratch, control, report, whole, pool"
        hash_variables = ["    shares = uint64(0)"] if self.repacks else []
        return "\n".join(
            [
                "@unchecked",
                f"def expand(rows, lo, hi, stride, offset, out, filled, {states}, {rest}):",
                f"    spare = states[{SPARE} : {SPARE + 1}]",
                f"    after = states[{AFTER}:]",
                *(f"    up{upper.index} = uppers[{upper.index}]" for upper in self.uppers),
                f"    s = states[{CURRENT}]",
                "    _flags = control" if self.options.coverage else f"    _flags = control[{FLAGS}]",
                f"    wanted = control[{WANTED}]",
                *self.buffer_sizes(),
                f"    room = capacity - {self.successors_max()}",
                "    slack = -1",  # how many more successors surely fit; it is computed again when it is negative
                *hash_variables,
                "    for i in range(lo, hi):",
                f"        report[{POSITION}] = i",
                "        if slack < 0:",
                f"            slack = room - max({', '.join(f'filled[{index}]' for index in range(PARTITIONS))})",
                "            if slack < 0:",
                *self.stop("                ", FULL, which=0),
                *self.load_state(),
                *self.invariant_checks(),
                *self.twin_check("predicates_agree", is_needed=bool(self.twins.predicates)),
                *self.outside("        ", f"report[{COUNTS + len(self.actions)}] += 1", "continue"),
                *self.reachable_checks(),
                f"        if control[{EXPAND}] == 0:",
                "            continue",
                "        n = 0",
                f"        after[0] = states[{CURRENT}]",
                *(line for k, action in enumerate(self.actions) for line in self.steps(k, action)),
                f"        if n == 0 and control[{FIND_DEADLOCK}] != 0:",
                *self.stop("            ", DEADLOCK, which=0),
                "        slack -= n",
                *self.emit_successors(),
                *self.twin_check("steps_agree", is_needed=bool(self.twins.actions)),
                f"    report[{REASON}] = {DONE}",
                "    return hi",
            ]
        )

    def load_state(self) -> Iterator[str]:
        """Unpack state `i` into `s`. Its packed form is `source[row]`."""
        yield "        source, row = rows, i"
        if self.may_collapse:
            yield "        if is_collapsed:"
            yield f"            restore_state(rows, i, lo, pool[1], whole[0][:{self.pack.packing.words}])"
            yield "            source, row = whole, 0"
        full_unpack = [f"states[{CURRENT}] = states[{BLANK}]", "unpack(source, row, s)"]
        if not self.repacks:
            yield from (f"        {line}" for line in full_unpack)
            return
        changes = f"unpack_changes(source[row], whole[1], numbers_of(s, {self.storage_bits}), fields, words)"
        yield f"        added, is_near = {changes}"
        yield "        shares += added"
        yield "        if i == lo or not is_near:"
        full_unpack += ["copy_array(whole[1], source[row])", "shares = sum_of_shares(source[row])"]
        yield from (f"            {line}" for line in full_unpack)

    def emit_successors(self) -> Iterator[str]:
        """Pack and emit the first `n` states of `after`, and check the steps to them."""
        words = self.pack.packing.words
        copy = f"copy_array(out[at:], rows[i][:{collapsed_words(words)}])"
        change = f"collapse_changes(scratch[:{words}], whole[0][:{words}], (low, high), out[at:], pool)"
        if self.is_wide:
            yield f"        low, high = 0, {words}"
        else:
            yield from self.pack_ahead()
        yield "        parent = uint64(i * stride + offset)"
        yield "        for j in range(n):"
        yield "            t = after[j]"
        for line in (*self.pack_successor(), *self.emit("parent", is_kept="is_changed", collapse=[copy, change])):
            yield f"            {line}"
        yield from self.step_checks()

    def invariant_checks(self) -> Iterator[str]:
        """The invariants."""
        for k, invariant in enumerate(self.spec.invariants):
            name = self.translator.predicate_name(invariant)
            yield f"        if control[{INVARIANTS}] & {1 << k} and not {name}(s, _flags):"
            yield from self.stop("            ", BROKEN_INVARIANT, which=k)

    def outside(self, indent: str, *statements: str) -> Iterator[str]:
        """Statements for the case that `s` is outside the constraints."""
        if self.spec.constraints:
            calls = (f"{self.translator.predicate_name(constraint)}(s, _flags)" for constraint in self.spec.constraints)
            yield f"{indent}if not ({' and '.join(calls)}):"
            yield from (f"{indent}    {statement}" for statement in statements)

    def reachable_checks(self) -> Iterator[str]:
        """The predicates that are still to be met."""
        for k, member in enumerate(self.instance.reachable):
            yield f"        if wanted & {1 << k} and {self.translator.member_call(member, 's')}:"
            yield f"            wanted ^= {1 << k}"
            yield f"            report[{MET}] |= {1 << k}"

    def steps(self, k: int, action: BoundAction) -> Iterator[str]:
        """One action over all its bindings. `after[n]` is a copy of the state, to be changed by the next step."""
        name = self.translator.name_of(action.source)
        loops = binding_loops(action.parameters, "        ")
        indent = loops.inside
        yield "        before = n"
        yield from loops.lines
        yield f"{indent}if {name}(after[n], {loops.arguments}_flags):"
        yield f"{indent}    n += 1"
        if self.effects.clean(action.source):  # it writes nothing unless it is taken
            yield f"{indent}    after[n] = states[{CURRENT}]"
        else:
            yield f"{indent}after[n] = states[{CURRENT}]"
        yield f"        report[{COUNTS + k}] += n - before"

    def step_checks(self) -> Iterator[str]:
        """Step properties and refinements of the step from `s` to `t`, which they see as it will be unpacked."""
        if self.spec.step_properties or self.uppers:
            yield from (f"            {line}" for line in self.pack.order_messages("t"))
        for condition, reason, which in self.step_violations():
            yield f"            if {condition}:"
            yield from self.stop("                ", reason, which)

    def step_violations(self) -> Iterator[StepViolation]:
        """How each step property and each refinement can be broken."""
        for j, step_property in enumerate(self.spec.step_properties):
            check = self.translator.predicate_name(step_property)
            condition = f"control[{STEP_PROPERTIES}] & {1 << j} and not {check}(s, t, _flags)"
            yield StepViolation(condition, BROKEN_STEP, j)
        for upper in self.uppers:
            condition = f"control[{REFINEMENTS}] & {1 << upper.index} and not {upper.check}"
            yield StepViolation(condition, BROKEN_REFINEMENT, upper.index)

    @staticmethod
    def stop(indent: str, reason: int, which: int) -> Iterator[str]:
        """Leave `expand` early. `which` is the index of the broken property, if that is the reason."""
        yield f"{indent}report[{REASON}] = {reason}"
        yield f"{indent}report[{PROPERTY}] = {which}"
        yield f"{indent}return i"


class UpperSource:
    """The functions that check the steps of a lower spec against one upper spec."""

    def __init__(self, lower: Generator, index: int, refinement: Refinement, instance: Instance) -> None:
        self.lower = lower
        self.index = index
        self.refinement = refinement
        self.instance = instance
        prefix = f"upper{index}_"
        self.pack = PackSource(self.instance, prefix=prefix, storage_bits=lower.storage_bits)
        self.check = f"refines_{index}(s, t, up{index}, scratch, _flags)"

    def translator_of(self, instance: Instance) -> Translator:
        """A new translator for those functions of the lower or the upper spec that write upper states."""
        lower = self.lower.translator
        translator = lower.of(instance, fit_bits=self.instance.storage_bits, record_bits=lower.record_bits)
        translator.share_names_with(lower)
        return translator

    def functions(self) -> Iterator[str]:
        """Packing of upper states, and the check of one step."""
        yield from self.pack.functions()
        translator = self.translator_of(self.instance)
        mapper = self.translator_of(self.lower.instance)
        mapper.covered = self.lower.covered
        mapping = mapper.name_of(self.refinement.mapping)
        loops = [
            line
            for action in self.instance.actions
            for line in self.attempts(translator.name_of(action.source), action)
        ]
        before = f"up[{UPPER_BEFORE}]"
        after = f"up[{UPPER_AFTER}]"
        promises = self.property_calls(translator, after, before)
        yield from (*translator.texts, *mapper.texts)
        yield "\n".join(
            [
                f"def refines_{self.index}(s, t, up, scratch, _flags):",
                f"    for k in range({UPPER_BLANK}):",
                f"        up[k] = up[{UPPER_BLANK}]",
                f"    {mapping}(s, {before}, _flags)",
                f"    {mapping}(t, {after}, _flags)",
                f"    wanted = {self.pack.call_pack(after)}",
                f"    if {self.pack.call_pack(before)} == wanted:",
                "        return True",
                *(f"    {line}" for state in (before, after) for line in self.pack.order_messages(state)),
                *(f"    if not {call}:\n        return False" for call in promises),
                *loops,
                "    return False",
            ]
        )

    def property_calls(self, translator: Translator, state: str, before: str | None = None) -> list[str]:
        """The calls of the upper spec's invariants, and with `before` also of its step properties. It has no bug."""
        spec = self.instance.spec
        calls = [f"{translator.predicate_name(one)}({state}, 0)" for one in spec.invariants]
        if before is not None:
            calls += (f"{translator.predicate_name(one)}({before}, {state}, 0)" for one in spec.step_properties)
        return calls

    def attempts(self, name: str, action: BoundAction) -> Iterator[str]:
        """Try one upper action over all its bindings."""
        loops = binding_loops(action.parameters, "    ")
        indent = loops.inside
        yield from loops.lines
        attempt = f"up[{UPPER_ATTEMPT}]"
        yield f"{indent}{attempt} = up[{UPPER_BEFORE}]"
        # The last argument, 0, stands for the flags: the upper spec has no active ablations.
        yield f"{indent}if {name}({attempt}, {loops.arguments}0) and {self.pack.call_pack(attempt)} == wanted:"
        yield f"{indent}    return True"
