"""Puts advice that names options of `logproof check` into the keywords of the fixture `history`."""

import json
import re

from logproof.checkers.history.log_options import LogOptions

FLAGS = {"--partial": "partial=True", "--no-partial": "partial=False", "--ends-early": "ends_early=True"}
WITH_VALUES = [option for name in LogOptions.__annotations__ if (option := f"--{name.replace('_', '-')}") not in FLAGS]
VALUE = r"(?!(?:and|does|is|leaves|names|or) |--)[\w.,:=-]*\w"
"""The word after an option, unless the sentence goes on with it."""
OPTION = rf"(?<![\w-])(?:{'|'.join(FLAGS)}|(?:{'|'.join(WITH_VALUES)})(?: {VALUE})?)(?![\w-])"


def with_keywords(advice: str) -> str:
    """For example, `use --partial --missing seeks` becomes `use partial=True, missing="seeks"`."""
    return re.sub(f"{OPTION}(?: {OPTION})*", lambda options: as_keywords(options[0]), advice)


def as_keywords(options: str) -> str:
    """An option that is repeated becomes one keyword with a list."""
    values: dict[str, list[str]] = {}
    for option, *value in map(str.split, re.findall(OPTION, options)):
        values.setdefault(FLAGS.get(option, f"{option[2:].replace('-', '_')}="), []).extend(value)
    return ", ".join(name + literal(own) for name, own in values.items())


def literal(values: list[str]) -> str:
    return json.dumps(values) if len(values) > 1 else "".join(map(json.dumps, values))
