"""Reads the settings that a test gives as dicts and as properties files, and checks their names and types.

A file may have secrets. So no `repr` shows a value, and a message quotes only the first word of a value that it
refuses. A line that does not look like a setting, such as the rest of a password, is named only by its number.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from os import PathLike
from pathlib import Path
from typing import Any, Final
lazy from difflib import get_close_matches

from logproof.checkers.results.verdict import UserError
from logproof.checkers.simulator.scripted.argument_types import as_argument
from logproof.checkers.simulator.scripted.settings.definitions import ROLES, Definition, definitions
from logproof.checkers.simulator.scripted.settings.fields import COMBINED, followed, model_value
lazy from logproof.checkers.host.files import properties

Source = Mapping[str, object] | str | PathLike[str]
Sources = Source | Sequence[Source] | None
"""What `start_cluster` takes for a role. In a list, a later source overrides an earlier one."""
PLACEHOLDER: Final = "${"
"""Begins what a config provider or a template fills in."""


@dataclass(frozen=True, slots=True, repr=False)
class Setting:
    """A setting that a test has given."""

    role: str
    spelling: str
    """Its name as it was written."""
    written: object
    line: str = ""
    """Its file and its line, unless it comes from a dict."""
    value: Any = None
    """In the type that Kafka or the model has for it."""

    @property
    def name(self) -> str:
        return self.spelling.replace("_", ".")

    @property
    def place(self) -> str:
        return f"{self.role}_settings: {self.line}" if self.line else f"{self.role}_settings"

    def problem(self, requirement: str) -> str:
        """A message about a value that is no secret. What follows its first word may be one."""
        shown = repr(self.written)
        if self.line:
            word = properties.WORD.findall(str(self.written))[0]
            shown = word if word == self.written else f"{word}..."
        return f"{self.place}: {self.spelling}={shown}: {requirement}"


@dataclass(slots=True, repr=False)
class Given:
    """The valid settings of each role for which the test gives any, by their names with dots."""

    roles: dict[str, dict[str, Setting]] = field(default_factory=dict)

    def __iter__(self) -> Iterator[Setting]:
        return (setting for settings in self.roles.values() for setting in settings.values())

    def only(self, role: str) -> Given:
        return Given({role: self.roles[role]} if role in self.roles else {})

    def get(self, role: str, name: str) -> Setting | None:
        return self.roles.get(role, {}).get(name)

    def value(self, role: str, name: str) -> Any:
        """The value that the test has given, or else Kafka's default."""
        setting = self.get(role, name)
        return definitions()[role][name].default if setting is None else setting.value

    def fields(self, role: str, *parts: str) -> dict[str, Any]:
        """The values that the settings of a role give to the fields of some parts of the model."""
        settings = self.roles.get(role)
        if not settings:
            return {}
        wanted = ((name, one) for name, one in followed(role).items() if name in settings and one.part in parts)
        return {one.name: settings[name].value for name, one in wanted}


def read_role(role: str, sources: Sources) -> dict[str, Setting] | None:
    """The settings without their typed values, or None if there are none. Raises ValueError."""
    if sources is None:
        return None
    settings = dict[str, Setting]()
    is_given = False
    for source in sources if isinstance(sources, list | tuple) else (sources,):
        if isinstance(source, Mapping):
            entries = [Setting(role, str(name), value) for name, value in source.items()]
        elif isinstance(source, str | PathLike):
            entries = read_file(role, Path(source))
        else:
            kinds = "a dict, the path of a properties file, or a list of these"
            raise ValueError(f"{role}_settings: must be {kinds}, and not {type(source).__name__}")
        is_given |= source != {}
        for entry in entries:
            settings[entry.name] = entry
            if entry.written is None and "_" not in entry.spelling:
                del settings[entry.name]
    return settings if is_given else None


def read_file(role: str, path: Path) -> list[Setting]:
    if "\n" in str(path) or ("=" in path.name and not path.exists()):  # the reader's error would quote it
        raise ValueError(f"{role}_settings: a text must be the path of a properties file, and not its content")
    try:
        found = properties.parse_properties(properties.read_text(path), str(path))
    except UserError as error:
        raise ValueError(f"{role}_settings: {error}") from None
    if not found:
        raise ValueError(f"{role}_settings: {path}: has no setting; it must have lines such as acks=all")
    return [Setting(role, one.name, one.value, one.place) for one in found.values()]


def definition_of(role: str, name: str) -> Definition | None:
    """A group also takes those settings of brokers and consumers that are about groups."""
    roles = (role, "broker", "consumer") if role == "group" and name in followed(role) else (role,)
    return next((definitions()[one][name] for one in roles if name in definitions()[one]), None)


def with_value(setting: Setting) -> Setting:
    """A setting of Kafka or of the model with its typed value. Raises ValueError with the requirement."""
    target = followed(setting.role).get(setting.name, COMBINED)
    value = as_argument(setting.spelling, setting.written)
    is_models_name = "_" in setting.spelling and target is not COMBINED
    if not is_models_name and value is not None and (definition := definition_of(setting.role, setting.name)):
        value = definition.parse(value)
    return replace(setting, value=value if target is COMBINED else model_value(target, value))


def describe_unknown(setting: Setting) -> str:
    """A message about a name that neither Kafka nor the model has."""
    role = setting.role
    name = setting.name
    if setting.line and not (properties.ANY_SETTING.fullmatch(name) and setting.written):
        return f"{setting.place}: is no setting of Apache Kafka 4.4; a line must look like acks=all"
    hints = [f"it belongs in {one}_settings" for one in ROLES if name in definitions()[one]]
    if properties.LIBRDKAFKA_SETTING.fullmatch(name):
        hints.insert(0, "it is one of librdkafka; a scenario has Java's clients, whose defaults differ")
    hints += (f"it belongs in {one}_settings" for one in ROLES if name in followed(one))
    known = sorted({*definitions()[role], *followed(role)})
    hints += (f"did you mean {close}?" for close in get_close_matches(name, known, n=1, cutoff=0.8))
    hint = hints[0] if hints else "Apache Kafka 4.4 does not have it"
    return f"{setting.place}: there is no setting {setting.spelling!r} ({hint})"
