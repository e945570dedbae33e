"""Reads the settings of a client from a properties file. No error quotes a line, since it may have a secret.

Source: java.util.Properties.load; for librdkafka, which has no format of its own, that of kcat -F.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final, NoReturn

from logproof.checkers.results.verdict import UserError
lazy from logproof.checkers.host.files.decompress import peek, read_chunks

BYTES_MAX: Final = 1 << 20
BLANKS: Final = " \t\f\xa0"
ENTRY: Final = re.compile(rf"((?:\\.|[^\\=:{BLANKS}])*)[{BLANKS}]*[=:]?[{BLANKS}]*(.*)", re.DOTALL)
ESCAPE: Final = re.compile(r"\\(u[0-9a-fA-F]{4}|.)", re.DOTALL)
CONTROLS: Final[Mapping[str, str]] = {"t": "\t", "n": "\n", "r": "\r", "f": "\f"}
JAVA_SETTING: Final = re.compile(
    r"(key|value)\.(de)?serializer|sasl\.jaas\.config|ssl\.truststore\..*|ssl\.keystore\.(type|key|certificate\.chain)"
    r"|buffer\.memory|max\.block\.ms|max\.poll\.records|max\.request\.size"
)
LIBRDKAFKA_SETTING: Final = re.compile(
    r"request\.required\.acks|message\.(send\.max\.retries|timeout\.ms|max\.bytes)|max\.in\.flight|queue\.buffering\..*"
    r"|sasl\.(username|password|mechanisms|oauthbearer\.method)|ssl\.(ca|certificate|key)\.(location|pem)"
    r"|metadata\.broker\.list|batch\.num\.messages|compression\.codec|https\.ca\.(location|pem)|enabled_events"
    r"|statistics\.interval\.ms|log\.(queue|thread\.name|connection\.close)|topic\.(metadata\..*|blacklist)|queued\..*"
    r"|broker\.(address\..*|version\.fallback)|api\.version\..*|socket\.(keepalive\.enable|nagle\.disable|timeout\.ms)"
    r"|socket\.(max\.fails|(send|receive)\.buffer\.bytes)|(message\.copy|receive\.message)\.max\.bytes|builtin\.features"
    r"|enable\.(gapless\.guarantee|partition\.eof|auto\.offset\.store|ssl\.certificate\.verification)|queuing\.strategy"
    r"|sticky\.partitioning\.linger\.ms|delivery\.report\.only\.error|plugin\.library\.paths|offset\.store\..*"
    r"|coordinator\.query\.interval\.ms|internal\.termination\.signal|produce\.offset\.report|consume\.callback\..*"
)
PYTHON_SETTING: Final = re.compile(
    r"(bootstrap|enable|security|sasl|ssl|max|transactional|linger|client|group)_[a-z_]+"
)
ANY_SETTING: Final = re.compile(r"acks|retries|[a-z]+([._][a-z]+)+")
WORD: Final = re.compile(r"[\w.${}'\"-]{0,40}")


@dataclass(frozen=True, slots=True)
class Property:
    """A setting, and where it stands."""

    name: str = field(repr=False)
    value: str = field(repr=False)
    place: str

    def refuse(self, requirement: str) -> NoReturn:
        """Raise UserError for the value of a setting that is no secret. What follows its first word may be one."""
        word = WORD.findall(self.value)[0]
        shown = word if word == self.value else f"{word}..."
        raise UserError(f"{self.place}: {self.name}={shown}: {requirement}")


Properties = Mapping[str, Property]


def below(settings: Properties, prefix: str) -> dict[str, Property]:
    """The settings whose names have a prefix, without it."""
    return {name.removeprefix(prefix): setting for name, setting in settings.items() if name.startswith(prefix)}


def split_place(place: str) -> tuple[str, int]:
    """The file and the line of a setting. The line is 0 for a default."""
    file, _, line = place.rpartition(", line ")
    return (file, int(line)) if file and line.isdecimal() else (place, 0)


def read_text(path: Path, bytes_max: int = BYTES_MAX) -> str:
    """The text of a small file. Raises UserError."""
    data, _ = peek(read_chunks(path), bytes_max + 1)
    if len(data) > bytes_max or b"\0" in data:
        raise UserError(f"{path}: is not a file of settings, which is a text of at most {bytes_max >> 20} MiB")
    try:
        return data.decode()
    except UnicodeDecodeError:
        return data.decode("latin-1")


def parse_properties(text: str, name: str, *, has_escapes: bool = True) -> Properties:
    """The settings in a text, in order; of equal names, the last one. Backslashes are escapes only for Java."""
    properties = dict[str, Property]()
    for number, line in logical_lines(text, has_escapes=has_escapes):
        key, value = ENTRY.findall(line)[0]
        if has_escapes:
            key = unescape(key)
            value = unescape(value)
        properties.pop(key, None)  # so that a repeated name moves to the end
        properties[key] = Property(key, value.strip(), f"{name}, line {number}")
    return properties


def logical_lines(text: str, *, has_escapes: bool) -> Iterator[tuple[int, str]]:
    """The lines that are no comments, with those that continue them."""
    first_line_number = 0
    joined = ""
    # The added empty line ends a continuation at the end of the text.
    for number, line in enumerate((*re.split(r"\r\n|[\r\n]", text), ""), 1):
        part = line.lstrip(BLANKS + "\ufeff")
        if not joined and (not part or part[0] in "#!"):
            continue
        if not joined:
            first_line_number = number
        trailing_backslashes = len(part) - len(part.rstrip("\\"))
        if has_escapes and trailing_backslashes % 2:
            joined += part[:-1]
        else:
            yield first_line_number, joined + part
            joined = ""


def unescape(text: str) -> str:
    """What a text with Java's escapes stands for."""

    def character(match: re.Match[str]) -> str:
        escape = match[1]
        hex_digits = escape[1:]
        return chr(int(hex_digits, 16)) if hex_digits else CONTROLS.get(escape, escape)

    plain = ESCAPE.sub(character, text)
    # Java escapes some characters as two surrogates, which the round trip joins.
    return plain.encode("utf-16", "surrogatepass").decode("utf-16", "replace")


def read_properties(path: Path, library: str | None = None) -> tuple[Properties, str | None]:
    """The settings in a file, and the library: that which is given, or else the one whose names it has, if any."""
    text = read_text(path)
    properties = parse_properties(text, str(path))
    if not any(ANY_SETTING.fullmatch(name) for name in properties):
        raise UserError(f"{path}: has no setting of a Kafka client; it must have lines such as acks=all")
    marks = {"java": JAVA_SETTING, "librdkafka": LIBRDKAFKA_SETTING, "kafka-python": PYTHON_SETTING}
    matching = [name for name, mark in marks.items() if any(map(mark.fullmatch, properties))]
    if library is None and len(matching) > 1:
        raise UserError(
            f"{path}: has names of {' and of '.join(matching)}; say who reads it, as in {matching[0]}:{path}"
        )
    library = library or next(iter(matching), None)
    is_java = library is None or library.startswith("java")
    if not is_java:
        properties = parse_properties(text, str(path), has_escapes=False)
    return properties, library
