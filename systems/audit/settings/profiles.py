"""The settings that an application of Spring Boot or Quarkus has under each of its profiles.

Source: Spring Boot's ConfigDataEnvironment, Profiles and ConfigurationPropertyName; SmallRye Config's
ProfileConfigSourceInterceptor.
Left out: environment variables, arguments, imported files and config servers.
"""

import re
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Final, NamedTuple

from logproof.checkers.host.files.properties import Properties, Property
from logproof.systems.audit.settings.file_kinds import read_documents

APPLICATION: Final = re.compile(r"application(?:-([\w.-]+?))?\.(ya?ml|properties)")
CONDITIONS: Final = ("spring.config.activate.onprofile", "spring.profiles", "spring.config.activate.oncloudplatform")
PROFILE: Final = re.compile(r"[^\s,|&!()]+")
PLACEHOLDER: Final = re.compile(r"\$\{([^${}:]*)(?::([^${}]*))?\}")
OWN_NAME: Final = re.compile(r"(?i:(spring\..*?)(\.properties(?:\.|(?=\[))(.*))?)")
DEFAULT = "default"
QUARKUS_DEFAULT = "prod"
REFERENCES_MAX: Final = 5
"""How long a chain of placeholders is followed. A value may refer to one that refers to another."""
# Placeholders that refer to each other could otherwise make a value grow exponentially.
REPLACEMENT_LENGTH_MAX: Final = 200
VALUE_LENGTH_MAX: Final = 1000


class Document(NamedTuple):
    """Settings that count if all their conditions on profiles are met."""

    conditions: tuple[str, ...]
    settings: Properties


def files_of(path: Path) -> list[Path]:
    """A file, and for `application.yml` and the like those beside it that the framework reads, the weakest first."""
    if not APPLICATION.fullmatch(path.name):
        return [path]
    siblings = [
        file for file in path.parent.glob("application*") if file.is_file() and APPLICATION.fullmatch(file.name)
    ]
    profile = profile_of(path)
    wanted = [file for file in siblings if profile is None or profile_of(file) in (None, profile)]
    # A profile overrides the base file, and properties override YAML.
    return sorted({path, *wanted}, key=lambda file: (profile_of(file) or "", file.suffix == ".properties", file.suffix))


def profile_of(path: Path) -> str | None:
    """The profile in the name of a file."""
    match = APPLICATION.fullmatch(path.name)
    return match[1] if match else None


def spring_name(name: str) -> str:
    """Spring ignores case, dashes and underscores in its own names, but not in the keys of a map of properties."""
    match = OWN_NAME.fullmatch(name)
    if match is None:
        return name
    own_name, map_suffix, key = match.groups()
    normalized = re.sub(r"[-_]", "", own_name.lower())
    return f"{normalized}.properties.{re.sub(r'[][]', '', key)}" if map_suffix else normalized


def spring_profiles(path: Path) -> Iterator[tuple[str, Properties]]:
    """The settings without any option, and with each profile that a document names. Raises UserError."""
    documents = spring_documents(path)
    common = settings_with(documents, active=None)

    def profiles_in(name: str) -> list[str]:
        return PROFILE.findall(common[name].value) if name in common else []

    # A choice is a list of profiles with which the application may be started.
    usual = profiles_in("spring.profiles.active") or profiles_in("spring.profiles.default") or [DEFAULT]
    choices = [usual] if profile_of(path) is None else []
    for document in documents:
        choices += choices_named_in(document.conditions)
    choices += [[name.removeprefix("spring.profiles.group.")] for name in common if ".profiles.group." in name]

    for chosen in dict.fromkeys(map(tuple, choices)):
        active = [*profiles_in("spring.profiles.include"), *chosen]
        active += [member for name in active for member in profiles_in(spring_name(f"spring.profiles.group.{name}"))]
        yield "+".join(chosen), settings_with(documents, active)


def spring_documents(path: Path) -> list[Document]:
    """The documents of a file and of those that Spring reads with it, the weakest first. Raises UserError."""
    documents = []
    for file in files_of(path):
        for parsed in read_documents(file):
            settings = {spring_name(name): setting for name, setting in parsed.items()}
            conditions = (profile_of(file), *(settings[name].value for name in CONDITIONS if name in settings))
            documents.append(Document(tuple(filter(None, conditions)), settings))
    return documents


def choices_named_in(conditions: Sequence[str]) -> list[list[str]]:
    """Each profile of some conditions by itself, and all of them together if the conditions may need several."""
    names = PROFILE.findall(" ".join(conditions))
    choices = [[name] for name in names]
    if "&" in "".join(conditions) or len(conditions) > 1:
        choices.append(names)
    return choices


def settings_with(documents: Sequence[Document], active: Sequence[str] | None) -> Properties:
    """The settings of the documents that count with some profiles, or of those without conditions."""

    def rank(document: Document) -> int:
        """The files of profiles come last, in the order of the profiles."""
        file, _, _line = next(iter(document.settings.values())).place.rpartition(", line")
        profile = profile_of(Path(file)) or ""
        return active.index(profile) if active and profile in active else -1

    met = [
        document
        for document in documents
        if document.settings
        and all(active is not None and is_met(condition, active) for condition in document.conditions)
    ]
    return resolve({name: setting for document in sorted(met, key=rank) for name, setting in document.settings.items()})


def is_met(condition: str, active: Collection[str]) -> bool:
    """Whether an expression such as `prod & !(eu | us)` is true. Commas separate alternatives."""
    # Each profile becomes 1 or 0, and then so does each pair of parentheses, from the inside out.
    text = "".join(PROFILE.sub(lambda name: "1" if name[0] in active else "0", condition).split())
    while True:
        inner = re.search(r"\(([^()]*)\)", text)
        parts = re.split(r"[,|]", inner[1] if inner else text)
        is_true = any(all(map(_is_true_term, part.split("&"))) for part in parts)
        if inner is None:
            return is_true
        text = text[: inner.start()] + ("1" if is_true else "0") + text[inner.end() :]


def _is_true_term(term: str) -> bool:
    """Whether a term such as `1` or `!0` is true."""
    is_negated = term.count("!") % 2 == 1
    return ("1" in term) != is_negated


def quarkus_profiles(path: Path) -> dict[str, Properties]:
    """The settings with each profile, `prod` first. A name that begins with `%PROFILE.` counts only with that."""
    layers: dict[str, dict[str, Property]] = {"": {}, QUARKUS_DEFAULT: {}}
    for file in files_of(path):
        all_settings = (pair for document in read_documents(file) for pair in document.items())
        for name, setting in all_settings:
            if name.startswith("%"):
                profiles, _, rest = name[1:].partition(".")
            else:
                profiles = profile_of(file) or ""
                rest = name
            for profile in profiles.split(","):
                layers.setdefault(profile, {})[rest.replace('"', "")] = setting
    common = layers.pop("")

    def layer(profile: str) -> dict[str, Property]:
        parent = (common | layers[profile]).get("quarkus.config.profile.parent")
        return common | (layers.get(parent.value, {}) if parent else {}) | layers[profile]

    return {profile: resolve(layer(profile)) for profile in layers}


def resolve(settings: Properties) -> Properties:
    """The settings with each `${NAME:DEFAULT}` replaced by the setting of that name, or else by its default."""

    def fill(match: re.Match[str]) -> str:
        name, default = match.groups()
        other = settings.get(name) or settings.get(spring_name(name))
        if other is not None:
            return other.value[:REPLACEMENT_LENGTH_MAX]
        return match[0] if default is None else default

    def value_of(text: str) -> str:
        for _ in range(REFERENCES_MAX):
            text = PLACEHOLDER.sub(fill, text[:VALUE_LENGTH_MAX])
        return text

    return {
        name: replace(setting, value=value_of(setting.value)) if "${" in setting.value else setting
        for name, setting in settings.items()
    }
