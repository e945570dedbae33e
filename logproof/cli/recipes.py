"""`logproof recipes`: lists all recipes, with the questions that they answer and the commands.

Some record a history, of the simulated cluster or a real one. Others draw what happens to a simulated consumer group.
"""

from __future__ import annotations

import json
from argparse import ArgumentParser, Namespace
from collections.abc import Iterator
from textwrap import wrap

from logproof.checkers.simulator.fault_recipes import FAULT_RECIPES
from logproof.checkers.simulator.scenarios.questions import QUESTIONS
from logproof.cli.group_settings import possible_settings
from logproof.cli.known_names import refuse_unknown
from logproof.systems.workload.recipes import RECIPES, Recipe, find_recipe, missing_parts

WIDTH = 100


def add(parser: ArgumentParser) -> None:
    parser.add_argument("name", nargs="?", metavar="NAME", help="a recipe to describe in full, with its settings")
    parser.add_argument("--json", action="store_true", help="print JSON")


def run(arguments: Namespace) -> int:
    refuse_unknown(arguments.name, (*RECIPES, *QUESTIONS), "--recipe")
    if arguments.name in QUESTIONS:
        if arguments.json:
            print(json.dumps(drawn_as_json(arguments.name)))
        else:
            print("\n".join(describe_drawn(arguments.name)))
            print("\n".join(f"  --set {name}={value}" for name, value in possible_settings().items()))
    elif arguments.name is not None:
        recipe = find_recipe(arguments.name)
        if arguments.json:
            print(json.dumps(as_json(arguments.name, recipe)))
        else:
            print("\n".join(describe(arguments.name, recipe)))
            print("\n".join(f"  --set {name}={value}" for name, value in recipe.settings.items()))
    elif arguments.json:
        simulated = {name: [faults] for name, faults in FAULT_RECIPES.items()}
        recorded = [as_json(name, recipe) for name, recipe in RECIPES.items()]
        print(json.dumps({"record": recorded, "groups": list(map(drawn_as_json, QUESTIONS)), "simulate": simulated}))
    else:
        for name, recipe in RECIPES.items():
            print(*describe(name, recipe), "", sep="\n")
        for name in QUESTIONS:
            print(*describe_drawn(name), "", sep="\n")
        print(*describe_faults(), sep="\n")
    return 0


def commands(name: str, recipe: Recipe) -> Iterator[tuple[str, str]]:
    """The commands that answer the question, each with a remark."""
    if not missing_parts(recipe.settings):
        yield f"logproof record cluster --recipe {name}", "the simulated reference cluster, in seconds"
    if recipe.mutant is None:
        yield f"logproof record kafka --recipe {name}", "Apache Kafka on this machine, in a minute or two"


def describe(name: str, recipe: Recipe) -> Iterator[str]:
    yield from question_and_answer(name, recipe.question, recipe.answer)
    if recipe.exception is not None:
        yield f"  A rare bug of Apache Kafka can break this: logproof findings {recipe.exception}"
    for command, remark in commands(name, recipe):
        yield f"    {command:<52}# {remark}"


def question_and_answer(name: str, question: str, answer: str) -> Iterator[str]:
    yield f"{name}: {question}"
    yield from wrap(answer, WIDTH, initial_indent="  ", subsequent_indent="  ")


def describe_drawn(name: str) -> Iterator[str]:
    """A recipe that draws what happens to a consumer group."""
    yield from question_and_answer(name, *QUESTIONS[name])
    yield f"    logproof simulate cluster --recipe {name}"


def drawn_as_json(name: str) -> dict[str, object]:
    question, answer = QUESTIONS[name]
    command = f"logproof simulate cluster --recipe {name}"
    return {
        "name": name,
        "question": question,
        "answer": answer,
        "commands": [command],
        "settings": possible_settings(),
    }


def describe_faults() -> Iterator[str]:
    """The recipes of `logproof simulate cluster`, which have no question: the specs judge every step."""
    yield "The specs judge every step of the simulated cluster with one kind of fault:"
    yield "    logproof simulate cluster --seeds 20 --recipe NAME"
    indent = " " * (max(map(len, FAULT_RECIPES)) + 4)
    for name, faults in FAULT_RECIPES.items():
        yield from wrap(faults, WIDTH, initial_indent=f"  {name:<{len(indent) - 2}}", subsequent_indent=indent)


def as_json(name: str, recipe: Recipe) -> dict[str, object]:
    return {
        "name": name,
        "question": recipe.question,
        "answer": recipe.answer,
        "commands": [command for command, _ in commands(name, recipe)],
        "shows": sorted(recipe.shows),
        "outcome": recipe.outcome,
        "exception": recipe.exception,
        "control": recipe.control,
        "operations": recipe.operations,
        "settings": dict(recipe.settings),
    }
