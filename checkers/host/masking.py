"""Keeps the secrets of a user's commands and settings out of messages, reports and saved files, which get shared.

Nobody can tell which argument is a password, so a file names only the program. All quoted text passes through
`without_secrets`, which knows a secret in two ways:

1. By its value, if a command, a variable or a setting has had it under a name that marks it as secret.
2. By its place in the text, as in `ssl.key.password=...`. The program may have read that from a file of its own.
"""

import json
import os
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import lru_cache
from itertools import pairwise
from pathlib import PurePath
from typing import Final
lazy from urllib.parse import quote, quote_plus, unquote

COMMAND: Final = "COMMAND"
"""Stands for the user's command in a file."""
MASK: Final = "***"
LENGTH_MIN: Final = 4
"""A shorter value, as in USE_TOKEN=1, occurs in any text."""

PASSWORD: Final = r"pass?w|passphrase|secret|(?<=[\w.;-])(?<!old)pwd\b|(?:(?<=[_.-])|db|store|key)pass\b|(?<=[_.-])pw\b"  # noqa: S105
"""Whatever has such a word in its name is secret, even a number."""
SECRET_WORD: Final = (
    rf"{PASSWORD}|token|credential|jaas|authorization|(?<=[_.-])auth\b|user[_.-]info|oauthbearer[_.]config"
    r"|(?:[_.-]|api|access|account|private|signing|encryption)key(?:\b|[_.-](?:pem|base)\b)"
)
OTHER_ENDINGS: Final = "".join(f"(?<!{word})" for word in ("error", "exception", "dir", "file", "path", "location"))
"""`TokenError: ...` begins a message, and `PASSWORD_FILE` only says where a secret is."""
NAME: Final = rf"(?P<name>(?:{SECRET_WORD})[\w.-]{{0,80}}+){OTHER_ENDINGS}"
"""The end of a secret's name."""
QUOTED: Final = r"""(?:b?(?P<quote>\\?["'])(?P<quoted>(?:\\.|[^\\\n])*?)(?P=quote))"""
BARE: Final = r"(?:(?:bearer|basic) +)?(?P<bare>\S+)"
CLOSING: Final = "'\")]:,"
"""At the end of a value without quotes, these belong to the text around it."""
SENTENCE: Final = r"(?! bearer)(?-i: [a-z']+ [a-z]+)(?![\w-])"
PLACES: Final = (
    rf"{NAME}(?: +=>? +| *=(?!=))(?:{QUOTED}|{BARE})",  # password=x, password = "x"
    rf"""{NAME}\\?["'] *(?::|=>) *(?:{QUOTED}|(?P<bare>\d+))""",  # "password": "x"
    rf"""(?:["']-|\(["'])[\w.-]{{0,80}}?{NAME}["'], ?{QUOTED}""",  # ['--password', 'x'], ('password', 'x')
    rf"<[\w.-]{{0,80}}?{NAME}>(?P<bare>[^<\n]+)</",  # <password>x</password>
    # password: x. Not a place in a stack trace, as in token.py:12, nor a sentence, as in "password: must be text".
    rf"{NAME}(?<!\.py)(?<!\.java)(?<!\.go)(?<!\.js)(?<!\.rs):(?!{SENTENCE}|:) ?(?:{QUOTED}|{BARE})",
    rf"(?<![\w-])--?[\w.-]{{0,80}}?{NAME} +(?!-)(?:{QUOTED}|{BARE})",  # --password x
    rf"^[ \t]*[\w.-]{{0,80}}?{NAME} ?= ?(?P<bare>[^\s\"'=][^\n=]*)$",  # a line of properties, whose value has blanks
    r"://[^\s/:@]*:(?P<bare>[^\s/]+)@",  # postgres://app:x@store
    r"https?://(?P<bare>[^\s/:@]+)@",
    r"(?<!\S)(?:-u|--user)[ =](?!\d+:)[^\s:=]+[:=](?P<bare>\S+)",  # curl -u app:x
    r"\b(?:mysql|mariadb)\w* (?:\S+ ){0,20}?(?-i:-p)(?P<bare>\S+)",
    r"(?s)-----BEGIN [A-Z ]*PRIVATE KEY-----(?P<bare>.*?)(?:-----END |\Z)",
)
"""Where a text has a secret, which is the group `quoted` or `bare`."""
_secrets: set[str] = set()
"""Those of all commands and settings that this process has been given."""


def is_secret(name: str, value: str) -> bool:
    """Whether a value is secret, given a name that has a secret word. A fencing token or a flag is not."""
    plain = value.rstrip(",;:.)]}").lower()
    if plain in ("", "true", "false", "null", "none", "[hidden"):
        return False
    return bool(re.search(PASSWORD, f"_{name}", re.IGNORECASE)) or (len(plain) >= LENGTH_MIN and not plain.isdecimal())


def secret_spans(text: str) -> Iterator[tuple[int, int]]:
    """The start and the end of each secret that its place gives away."""
    for pattern in PLACES:
        for match in re.finditer(pattern, text, re.IGNORECASE | re.MULTILINE):
            group = "quoted" if match.groupdict().get("quoted") is not None else "bare"
            if is_secret(match.groupdict().get("name", "password"), match[group]):
                value = match[group] if group == "quoted" else match[group].rstrip(CLOSING) or match[group]
                yield match.start(group), match.start(group) + len(value)


def note_secrets(command: Sequence[str], settings: Mapping[str, str]) -> None:
    """Remember the secrets in a command, in its variables or settings, and in the variables of this process."""
    pairs = [*os.environ.items(), *settings.items(), ("", " ".join(command))]
    pairs += (word.partition("=")[::2] for word in command if re.match(r"[\w.-]+=\S*$|-[\w.-]+=", word))
    pairs += (pair for pair in pairwise(command) if re.fullmatch(r"-[\w.-]+", pair[0]) and pair[1][:1] != "-")
    for name, value in pairs:
        _secrets.update(secrets_in(name, str(value)))


@lru_cache(maxsize=4096)
def secrets_in(name: str, value: str) -> frozenset[str]:
    """A value if its name marks it as secret, and the secrets within it, each in all its spellings."""
    found = [value] if re.search(NAME, name, re.IGNORECASE) and is_secret(name, value) else []
    for start, end in secret_spans(value):
        before_separator = re.split(r"[;&]", value[start:end])[0]
        found += value[start:end], before_separator, unquote(before_separator)
    return frozenset[str]().union(*map(spellings, found))


def spellings(value: str) -> set[str]:
    """How a program may print a value: as it is, line by line, in JSON, as a literal of Python, or in a URL."""
    in_urls = (encode(value, safe="", errors="replace") for encode in (quote, quote_plus))
    return {value, *map(str.strip, value.splitlines()), json.dumps(value)[1:-1], repr(value)[1:-1], *in_urls}


def without_secrets(text: str) -> str:
    """A text with *** for each secret. Call this before the text is shortened or escaped."""
    note_secrets((), {})
    spans = list(secret_spans(text))
    for secret in _secrets:
        if len(secret) >= LENGTH_MIN:
            spans += (match.span() for match in re.finditer(re.escape(secret), text))
    pieces: list[str] = []
    position = 0
    for start, end in sorted(spans):  # they may overlap
        if start > position or not pieces:
            pieces += text[position:start], MASK
        position = max(position, end)
    return "".join((*pieces, text[position:]))


def masked_words(command: Sequence[str]) -> list[str]:
    """The words of a command, for a terminal."""
    note_secrets(command, {})
    return list(map(without_secrets, command))


def program_name(command: Iterable[str]) -> str:
    """The program of a command, with the script or the archive that it runs, such as "python consumer.py"."""
    program, *arguments = [word for word in command if word != "env" and "=" not in word] or [COMMAND]
    scripts = [word for word in arguments if os.path.isfile(word)]  # noqa: PTH113 - any word may be too long for a path
    return without_secrets(" ".join(PurePath(word).name for word in (program, *scripts[:1])))
