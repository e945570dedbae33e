"""The kinds of option that commands share, so that one thing has one spelling and is refused in one way."""

from argparse import Action, ArgumentParser, Namespace, _ActionsContainer, _ArgumentGroup
from collections.abc import Collection, Iterable
from pathlib import Path
from typing import Any, Final

from logproof.checkers.host.files import outputs
from logproof.checkers.results.verdict import UserError
from logproof.specs.language.nearest_names import hint_for

OUTPUTS: Final = {
    "--graph": outputs.GRAPH,
    "--html": outputs.PAGE,
    "--itf": outputs.ITF,
    "--junit": outputs.JUNIT,
    "--out": outputs.HISTORY,
    "--plot": outputs.PLOT,
    "--svg": outputs.PICTURE,
    "--tls": outputs.CERTIFICATE,
}
"""The kind of file that each option writes. That of --save depends on the command."""
WRITING_OPTIONS: Final = (*OUTPUTS, "--save", "--checkpoint", "--hypotheses", "--keep", "--scripts", "--spill")
"""All options that name a file or a folder to write."""


class AtLeast(Action):
    """Stores a number that is no smaller than `const`."""

    def __call__(self, _parser: ArgumentParser, namespace: Namespace, value: Any, option: str | None = None) -> None:
        if value < self.const:
            raise UserError(f"{option} {value}: must be {self.const} or more")
        setattr(namespace, self.dest, value)


class Writable(Action):
    """Stores the path of a file that may be written, so that nobody waits for a result that can't be saved."""

    def __call__(self, _parser: ArgumentParser, namespace: Namespace, value: Any, _option: str | None = None) -> None:
        outputs.check_output(value, self.const)
        setattr(namespace, self.dest, value)


def add_flag(parser: _ActionsContainer, option: str, text: str) -> None:
    parser.add_argument(option, action="store_true", help=text)


def add_list(parser: _ActionsContainer, option: str, metavar: str, text: str) -> None:
    parser.add_argument(option, action="append", default=[], metavar=metavar, help=f"{text}; repeatable")


def add_number(parser: _ActionsContainer, option: str, default: int | None, text: str, least: int = 1) -> None:
    text = text if default is None else f"{text} ({default})"
    parser.add_argument(option, type=int, action=AtLeast, const=least, default=default, metavar="N", help=text)


def add_output(parser: _ActionsContainer, option: str, text: str, kind: outputs.Output | None = None) -> None:
    parser.add_argument(option, type=Path, action=Writable, const=kind or OUTPUTS[option], metavar="FILE", help=text)


def named_outputs(arguments: Namespace) -> dict[str, Path]:
    """The path of each given option that writes."""
    values = {option: getattr(arguments, option.removeprefix("--"), None) for option in WRITING_OPTIONS}
    return {option: value for option, value in values.items() if isinstance(value, Path)}


def add_verbose(parser: _ActionsContainer, text: str) -> None:
    parser.add_argument("-v", "--verbose", action="store_true", help=text)


def add_executor(parser: _ActionsContainer, work: str) -> None:
    parser.add_argument("--executor", metavar="dask://HOST:PORT", help=f"distribute the {work} over a Dask cluster")


def parse_settings(option: str, texts: Iterable[str]) -> dict[str, str]:
    """The value of each name. Raises UserError for a text that is not NAME=VALUE."""
    for text in texts:
        if "=" not in text or text.startswith("="):
            raise UserError(f"{option} {text}: must be NAME=VALUE")
    return dict(text.split("=", 1) for text in texts)


def refuse_unknown(option: str, name: str | None, known: Collection[str], more: str = "") -> None:
    """Raise UserError for a name that is not known, with the nearest ones, or else with all and with `more`."""
    if name is not None and name not in known:
        hint = hint_for(name, known, f"choose from {', '.join(known) or 'none'}{more}")
        raise UserError(f"{option} {name}: {hint}")


def add_command_config(parser: ArgumentParser | _ArgumentGroup) -> None:
    """Declare the option, which Kafka's tools have under the same name."""
    text = "SASL and TLS, as properties of Java's client or librdkafka"
    parser.add_argument("--command-config", type=Path, metavar="FILE", help=text)
