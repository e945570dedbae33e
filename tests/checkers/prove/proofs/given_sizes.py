"""A second opinion on a proof for every size: its theorem at given sizes, by the other back end."""

from logproof.checkers.prove.induction.induction import Induction, Invariant
from logproof.specs.language.instance import Instance


def failures_of(theorem, **bounds):
    instance = Instance(theorem.instance.spec, theorem.instance.bounds | bounds, theorem.instance.variant)
    invariant = Invariant(instance, theorem.conjuncts, theorem.consequences, theorem.step_properties)
    induction = Induction(invariant)
    return [str(failure) for section in invariant.sections for failure in induction.failures(section)]
