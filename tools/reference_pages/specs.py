"""The page of the included specs, from their code."""

from __future__ import annotations

from collections.abc import Iterator

from logproof.cli.list import bugs_of, format_bound
from logproof.reports.spec_description import describe_action, fields_of, introduction_of, record_docs
from logproof.specs.catalogue import all_specs, find_spec
from logproof.specs.followed import MAIN_SPECS
from logproof.specs.language import Spec
from logproof.specs.language.properties import properties
from logproof.systems.traces.description import actions_of

from .tables import anchored, code_list, table


def describe_spec(spec: Spec) -> Iterator[str]:
    yield f"## {spec.name}\n\n{spec.doc}"
    if spec.name.endswith("_contract"):
        yield from introduction_of(spec)
    initial = describe_action(spec.initial, "initial")
    actions = [initial, *actions_of(spec)] if initial.parameters else actions_of(spec)
    rows = [(f"`{one.signature}`", "<br>Refused: ".join((one.doc, *one.refusals))) for one in actions]
    yield table(("action", ""), rows)
    yield "Fields: " + ", ".join(f"`{path}: {kind}`" for path, kind in fields_of(spec.state)) + "."
    if spec.name.endswith("_contract"):
        yield "\n".join(f"- {name}: {doc}" for name, doc in record_docs(spec.state).items())
    yield "Bounds: " + "; ".join(f"`{format_bound(bound)}`, {bound.doc}" for bound in spec.bounds) + "."
    yield table(("property", ""), [(f"`{name}`", one.first_sentence) for name, one in properties(spec).items()])
    if bugs_of(spec):
        yield "Bugs: " + ", ".join(f"`{name}`" for name in bugs_of(spec)) + "."


def main_specs_and_contracts() -> list[Spec]:
    return [*map(find_spec, MAIN_SPECS), *(spec for spec in all_specs() if spec.name.endswith("_contract"))]


def other_specs() -> list[Spec]:
    described = {spec.name for spec in main_specs_and_contracts()}
    return [spec for spec in all_specs() if spec.name not in described]


def index_of_specs() -> Iterator[str]:
    yield "## The main specs and the contracts"
    yield table(("spec", ""), [(anchored(spec.name), spec.doc) for spec in main_specs_and_contracts()])
    yield "## The other specs"
    yield code_list(spec.name for spec in other_specs()) + "."


def describe_specs() -> Iterator[str]:
    for spec in main_specs_and_contracts():
        yield from describe_spec(spec)
    yield "## The other specs"
    yield table(("spec", ""), [(f"`{spec.name}`", spec.doc) for spec in other_specs()])
