"""The arguments with which commands select a spec, its variant and its bounds."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace, _ActionsContainer

from logproof.checkers.explore.symmetry.scalarsets import check_code
from logproof.checkers.load_spec import instantiate, load_spec
from logproof.checkers.verdict import UserError
from logproof.specs.catalogue import NAMES, find_spec, properties
from logproof.specs.language.instance import FIXED, Instance
from logproof.specs.renamed_properties import current_property

DIGITS_MAX = 19
"""The number of digits of the largest 64-bit integer."""


def add_subject(parser: ArgumentParser, others: str = "") -> None:
    """Declare the arguments for the spec, its variant and its bounds. `others` are the subjects that are no specs."""
    parser.add_argument("subject", help=f"{others}a spec by name (see `logproof list`), or path/to/own_spec.py:SPEC")
    add_version(parser)


def add_version(parser: _ActionsContainer) -> None:
    """Declare the arguments for the variant of a spec and its bounds."""
    parser.add_argument("--variant", default=FIXED, help="a historic or broken version (see `logproof list`)")
    parser.add_argument(
        "--ablate", action="append", default=[], metavar="NAME", help="add a bug or remove a guard; repeatable"
    )
    parser.add_argument("--set", action="append", default=[], metavar="BOUND=N", help="set a bound; repeatable")


def add_properties(parser: ArgumentParser) -> None:
    parser.add_argument(
        "--invariant", "--property", action="append", dest="properties", metavar="NAME",
        help="check only this invariant, step property, or refinement (as 'refines log_order'); repeatable",
    )  # fmt: skip
    parser.add_argument(
        "--refine", action="store_true", help="also check that every step refines the more abstract specs"
    )


def instance_of(arguments: Namespace) -> Instance:
    """The instance that the arguments describe. Raises UserError."""
    spec = load_spec(arguments.subject)
    instance = instantiate(spec, dict(parse_bound(text) for text in arguments.set), arguments.variant, arguments.ablate)
    if spec.name not in NAMES or find_spec(spec.name) is not spec:
        check_code(instance)
    return instance


def parse_bound(text: str) -> tuple[str, int]:
    """Parse the name and the value of a bound from NAME=N. Raises UserError."""
    name, equals, value = text.partition("=")
    digits = value.removeprefix("-")
    if not equals or not digits.isdecimal() or not digits.isascii() or len(digits) > DIGITS_MAX:
        raise UserError(f"--set {text}: write a bound and an integer, as in --set replicas=3")
    return name, int(value)


def requested_properties(arguments: Namespace, instance: Instance) -> tuple[str, ...] | None:
    """The names of the properties to check, or None for the default ones."""
    spec = instance.spec
    names = [current_property(name, properties(spec)) for name in arguments.properties or ()]
    if arguments.refine:
        if not names:
            names = [p.__name__ for p in (*spec.invariants, *spec.step_properties)]
        names += [r.name for r in spec.refines]
    return tuple(names) or None
