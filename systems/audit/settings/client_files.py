"""Reads an argument of --client: a library, a client's own file, or that of a framework with several clients."""

import re
from dataclasses import replace
from pathlib import Path
from shlex import quote

from logproof.checkers.host.files.properties import read_properties
from logproof.checkers.results.scope import Examined, NotExamined, Scope
from logproof.checkers.results.verdict import UserError
from logproof.systems.audit.settings.client_versions import library_beside
from logproof.systems.audit.settings.clients import IDEMPOTENCE, LIBRARIES, OTHER_NAMES, RETRIES, Client, client_of
from logproof.systems.audit.settings.file_kinds import PLAIN, QUARKUS, SPRING, is_of_clients, kind_of, read_documents
from logproof.systems.audit.settings.frameworks import Settings, read_framework
from logproof.systems.audit.settings.logged_clients import read_logged
from logproof.systems.audit.settings.prefixes import PROGRAMS, Program
from logproof.systems.audit.settings.profiles import files_of

RETRIES_MAX = 2**31 - 1


def read_clients(argument: str, key_prefix: str = "") -> tuple[list[Client], Scope]:
    """The clients of an argument FILE, LIBRARY:FILE or LIBRARY, and what was read. Raises UserError."""
    _library, _, file_name = argument.rpartition(":")
    if "=" in argument and not Path(file_name).is_file():
        raise UserError(f"--client {argument.partition('=')[0]}=...: put the setting into a file, and name the file")
    prefix, colon, rest = argument.partition(":")
    library = OTHER_NAMES.get(prefix, prefix)
    if library in LIBRARIES and not colon:
        return [client_of(f"the defaults of {argument}", library, {})], Scope()
    if library not in LIBRARIES and not Path(argument).exists() and re.fullmatch(r"[\w-]{2,}", prefix):
        raise UserError(f"--client {prefix}: is neither a file nor one of the libraries {', '.join(LIBRARIES)}")
    named = library if library in LIBRARIES else None
    path = Path(rest if named else argument)
    logged = read_logged(path, named) if path.is_file() else None
    return logged or read_client_file(path, named, key_prefix)


def read_client_file(
    path: Path, named: str | None, prefix: str = "", framework: str = ""
) -> tuple[list[Client], Scope]:
    """The clients of a file, for a `named` library or else for that of the build files. Raises UserError.

    Without a `framework`, the names in the file say whose it is.
    """
    # Find out what kind of program reads the file.
    documents = read_documents(path)
    if prefix[-1:].isalnum():
        prefix += "."
    has_prefix = bool(prefix) and any(name.startswith(prefix) for document in documents for name in document)
    program: Program | None
    if has_prefix:
        kind = f"a program with the prefix {prefix}"
        program = Program(source="--prefix", marks="", prefixes=(prefix,))
    else:
        kind = framework or kind_of(path, documents)
        program = PROGRAMS.get(kind)

    # Find out its library. `family` is what the names in the file allow, or None if they allow any.
    family: str | None = None if has_prefix else "java"
    if kind == PLAIN:
        _, family = read_properties(path, named)
    dependency = None if named else library_beside(path, family)
    library, manifest = dependency or (named, None)

    if kind == PLAIN:
        clients, scope = read_own_file(path, library)
    elif library is None or library.startswith("java") or has_prefix:
        clients, scope = read_framework_file(path, kind, library, program)
    else:
        raise UserError(f"{path}: is a file of {kind}, which uses Java's client and not {named}")

    if named is None:
        clients = [with_library_note(client, path, library, manifest) for client in clients]
    return [replace(client, file=str(path)) for client in clients], scope


def with_library_note(client: Client, path: Path, library: str | None, manifest: str | None) -> Client:
    """The client, with a note if its library was taken from a build file, or if its version was assumed and matters."""
    if manifest:
        option = f"--client java-2:{quote(str(path))}"
        note = f"The client of {path} is {library}, by {manifest}; name another as in {option}."
    elif depends_on_version(client):
        version, other = ("2", "java") if client.library == "java-2" else ("3.2 or later", "java-2")
        option = f"--client {other}:{quote(str(path))}"
        note = f"Java's client {version} was assumed; for other defaults, use {option}."
    else:
        return client
    return replace(client, notes=(*client.notes, note))


def depends_on_version(client: Client) -> bool:
    """Whether a producer that is known to be Java's has defaults that other versions lack."""
    if client.producer is None or client.is_library_assumed or not client.library.startswith("java"):
        return False
    if client.is_transactional or client.value(IDEMPOTENCE) == "true":
        return False
    old, new = (client_of("", library, client.properties, is_producer=True) for library in ("java-2", "java-3"))
    return old.producer != new.producer


def read_framework_file(
    path: Path, kind: str, library: str | None, program: Program | None
) -> tuple[list[Client], Scope]:
    """The clients of a framework or a program."""
    settings, skipped = read_framework(path, kind, program)
    if not settings:
        raise UserError(f"{path}: is a file of {kind}, but has no channel of Kafka")
    files = files_of(path) if kind in (SPRING, QUARKUS, *PROGRAMS) else [path]
    examined = Examined(len(files), "file", f"of {kind} ({', '.join(map(str, files))})")
    if not library:
        library = program.library if program else "java"
    return merge_profiles(path, kind, library, settings), Scope((examined,), tuple(dict.fromkeys(skipped)))


def with_resends(client: Client) -> Client:
    """SmallRye's KafkaSink sends a failed record again: `retries` times, or by default until the delivery times out."""
    if client.producer is None or not client.producer.is_idempotent:
        return client
    if int(client.value(RETRIES) or RETRIES_MAX) == RETRIES_MAX:
        note = (
            "Quarkus sends a record anew if it fails before delivery.timeout.ms, which idempotence does not cover. "
            "It was assumed that the producer's own retries last that long."
        )
        return replace(client, notes=(*client.notes, note))
    place = client.properties[RETRIES].place
    note = f"{place}: with retries, Quarkus also sends a failed record anew, which idempotence does not cover."
    return replace(
        client, producer=replace(client.producer, is_idempotent=False), resends=True, notes=(*client.notes, note)
    )


def read_own_file(path: Path, named: str | None) -> tuple[list[Client], Scope]:
    """The client of a file with the names of its library."""
    properties, library = read_properties(path, named)
    if named is None and library == "kafka-python":
        raise UserError(f"{path}: has Python's names; say whose: kafka-python:{path} or aiokafka:{path}")
    reason = "no library has such a setting"
    why_harmless = "a client ignores or refuses what it does not know"
    skipped = tuple(
        NotExamined(setting.place, reason, why_harmless)
        for name, setting in properties.items()
        if not is_of_clients(name)
    )
    return [client_of(str(path), library, properties)], Scope((Examined(1, "file", "of clients"),), skipped)


def merge_profiles(path: Path, kind: str, library: str, settings: list[Settings]) -> list[Client]:
    """A client for each role, and another one for the profiles with which it has other settings."""
    equal_variants: dict[tuple[str, tuple[tuple[str, str], ...]], list[Settings]] = {}
    for variant in settings:
        values = tuple(sorted((name, setting.value) for name, setting in variant.properties.items()))
        equal_variants.setdefault((variant.role, values), []).append(variant)
    clients = []
    for variants in equal_variants.values():
        first = variants[0]
        profiles = " or ".join(variant.profile for variant in variants if variant.profile)
        profile_label = f"profile {profiles}" if profiles else ""
        name = ", ".join(filter(None, (str(path), first.role, profile_label)))
        client = client_of(name, library, first.properties, is_producer=first.is_producer)
        client = replace(client, framework=kind, prefix=first.prefix, notes=first.notes)
        clients.append(with_resends(client) if first.prefix.startswith("mp.messaging.") else client)
    return clients
