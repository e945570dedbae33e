"""Finds the files of a repository that declare brokers, topics and clients.

A file that mentions a setting which decides the verdict, and which no reader understands, makes the verdict unknown.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Final

from logproof.checkers.audit.repository.compose import read_compose
from logproof.checkers.audit.repository.declarations import BROKER_DEFAULTS, Declaration, DeclaredCluster, is_broker
from logproof.checkers.audit.repository.helm import read_helm
from logproof.checkers.audit.repository.mirror_maker import read_mirror_maker
from logproof.checkers.audit.repository.overlays import with_overlays
from logproof.checkers.audit.repository.scripts import read_script
from logproof.checkers.audit.repository.strimzi import read_strimzi
from logproof.checkers.audit.settings.client_files import read_client_file
from logproof.checkers.audit.settings.client_versions import MANIFESTS, framework_in, libraries_in
from logproof.checkers.audit.settings.clients import Client, client_of
from logproof.checkers.audit.settings.profiles import APPLICATION, files_of, profile_of
from logproof.checkers.audit.settings.properties import parse_properties, read_text
from logproof.checkers.audit.settings.yaml_files import parse_yaml
from logproof.checkers.results.scope import Examined, NotExamined, Scope
from logproof.checkers.results.verdict import UserError

YAML: Final = (".yml", ".yaml")
SETTINGS_SUFFIXES: Final = (*YAML, ".properties", ".conf", ".config", ".cfg")
OTHER_SUFFIX: Final = re.compile(
    r"\.(tf|sh|env|json|toml|ini|xml|j2|tpl|tmpl|java|kt|scala|groovy|clj|py|go|m?js|ts|cs|rs|rb|php|exs?|c|cc|cpp)$"
)
IGNORED_FOLDER: Final = re.compile(r"\..*|node_modules|vendor|venv|site-packages|target|__pycache__|tests?|testdata")
REPLICATION_SETTING: Final = re.compile(r"(?i)min[._-]?in[._-]?sync[._-]?replicas|unclean[._-]?leader")
TOPIC_SETTING: Final = re.compile(rf"{REPLICATION_SETTING.pattern}|replication[._-]?factor")
PRODUCER_SETTING: Final = re.compile(r"(?<![A-Za-z])(?:acks|ACKS)(?![A-Za-z])|Acks\b|(?i:enable[._-]?idempotence)")
KAFKA_API_USE: Final = re.compile(
    r"\bNewTopic\(|\bTopicBuilder\.|kind: *Kafka(?:Topic|Connect|MirrorMaker2|Bridge)?\s|\"\w+_kafka_topic\""
    r"|\b(?:kafkajs|rdkafka|Confluent\.Kafka|KafkaProducer\(bootstrap_servers)\b"
)
KAFKA_MENTION: Final = re.compile(r"(?i)kafka|bootstrap[._-]?servers|mp\.messaging|kraft|process\.roles|broker\.id")
BROKER_SETTINGS: Final = {"broker.id", "process.roles", "log.dirs", *BROKER_DEFAULTS}
COMMENT: Final = re.compile(r"(?m)^[ \t]*(?:#|//|/?\*).*")
TEMPLATE_LINE: Final = re.compile(r"(?m)^[ \t]*\{[{%].*[}%]\}[ \t]*$")
METRICS: Final = re.compile(r"(?m)^( *)metrics:.*\n(?:\1 .*\n|\n)*")
"""The `metrics` section of Helm values. The chart's own values have templates there, which don't reach the brokers."""


class Repository:
    """What some files, and the files below some folders, declare. Raises UserError if a named file can't be read."""

    def __init__(self, paths: Sequence[Path], prefix: str = "", given: Sequence[Path] = ()) -> None:
        """`given` are the files of clients that the user has named, which are not read again."""
        self.declarations: list[Declaration] = []
        self.clients: list[Client] = []
        unread = NotExamined(
            "the environment, and later changes of a running cluster",
            "they are not read",
            "the audit is of what the files say",
        )
        self.scope = Scope((), (unread,))
        self._prefix = prefix
        self._read_files = {file.resolve() for path in given for file in files_of(path)}
        self._given_files = frozenset(self._read_files)
        named = [path for path in paths if not path.is_dir()]
        files = [file for path in paths if path.is_dir() for file in self._files_below(path)]
        self._called_modules = {folder for path in (*named, *files) for folder in _modules_called_by(path)}
        for path in named:
            self._add_file(path)
        for path in files:
            self._add_found_file(path)
        for path in reversed(files):  # modules before their parent
            if path.name in MANIFESTS:
                self._add_framework(path)
                self._add_defaults(path)
        # Compose applies these without being asked.
        overrides = [path.with_suffix(f".override{suffix}") for path in named for suffix in YAML]
        candidates = [path for path in (*named, *files, *overrides) if path.suffix.lower() in YAML]
        self.declarations = with_overlays(self.declarations, candidates)

    def _skip(self, subject: object, reason: str, rule: str = "") -> None:
        self.declarations.append(NotExamined(str(subject), reason, rule))

    def _files_below(self, root: Path) -> Iterator[Path]:
        def skip_unreadable(error: OSError) -> None:
            self._skip(error.filename, "it can't be read")

        for folder, folders, names in os.walk(root, onerror=skip_unreadable):
            for name in sorted(folders):
                path = Path(folder, name)
                if IGNORED_FOLDER.fullmatch(name):
                    folders.remove(name)
                    self._skip(path, "it is hidden, or has tests or dependencies", "name it to audit it")
                elif path.is_symlink() and not path.resolve().is_relative_to(root.resolve()):
                    self._skip(path, "it is a link to a folder elsewhere; name that, too")
            folders.sort()
            paths = (Path(folder, name) for name in names if "-lock." not in name)
            # A base file comes before the files of its profiles, which are read with it.
            yield from sorted(filter(Path.is_file, paths), key=lambda file: (profile_of(file) or "", file))

    def _add_found_file(self, path: Path) -> None:
        """Unlike a file that the user has named, one that can't be read is only listed."""
        has_settings = path.suffix.lower() in (*SETTINGS_SUFFIXES, ".tf")
        if path.name in MANIFESTS or not (has_settings or OTHER_SUFFIX.search(path.name)):
            return
        try:
            self._add_file(path)
        except UserError as error:
            reason = str(error).removeprefix(str(path)).lstrip(":, ")
            self._skip(path, reason, "" if has_settings else "it is data or generated code")

    def _add_file(self, path: Path) -> None:
        if path.resolve() in self._read_files:
            return
        text = COMMENT.sub("", read_text(path).replace("\r\n", "\n").replace("\r", "\n"))
        has_deciding_setting = path.suffix.lower() in SETTINGS_SUFFIXES and (
            TOPIC_SETTING.search(text) or PRODUCER_SETTING.search(text)
        )
        if not (has_deciding_setting or KAFKA_MENTION.search(text)):
            return
        is_called = path.parent.resolve() in self._called_modules
        declarations = list(_declarations_in(path, text, is_called=is_called))
        self.declarations += declarations

        # Choose what to look for in the text: the settings that the reader of this kind of file leaves out.
        if declarations:
            self.scope += Scope((Examined(1, "file", "of brokers and topics"),))
            unread_patterns = [PRODUCER_SETTING]
        elif path.suffix.lower() in SETTINGS_SUFFIXES and self._add_clients(path, text):
            topics = list(read_mirror_maker(path))
            self.declarations += topics
            unread_patterns = [REPLICATION_SETTING if topics else TOPIC_SETTING]
        else:
            unread_patterns = [PRODUCER_SETTING, TOPIC_SETTING, KAFKA_API_USE]
        for match in filter(None, (pattern.search(text) for pattern in unread_patterns)):
            line = text.count("\n", 0, match.start()) + 1
            self._skip(
                f"{path}, line {line}", "it configures a producer or a topic in code, or in a form that is not read"
            )

    def _add_clients(self, path: Path, text: str, framework: str = "") -> bool:
        """Add the clients that a file configures. Returns whether it is the file of a client."""
        try:
            clients, scope = read_client_file(path, named=None, prefix=self._prefix, framework=framework)
        except UserError:
            if PRODUCER_SETTING.search(text) or re.search(r"spring\.kafka|mp\.messaging", text):
                raise
            return False
        self.clients += clients
        self.scope += scope
        self._read_files.update(file.resolve() for file in files_of(path))
        return True

    def _clients_of(self, manifest: Path) -> list[Client]:
        return [client for client in self.clients if client.file and Path(client.file).is_relative_to(manifest.parent)]

    def _has_given_file(self, manifest: Path) -> bool:
        return any(path.is_relative_to(manifest.parent.resolve()) for path in self._given_files)

    def _add_framework(self, manifest: Path) -> None:
        """Reads the settings of an application of which only the build file says that it sends to Kafka."""
        framework = framework_in(manifest)
        if framework is None or self._has_given_file(manifest):
            return
        if any(client.framework == framework for client in self._clients_of(manifest)):
            return
        files = sorted(manifest.parent.glob("src/main/resources/application.*"))
        if not any(self._add_clients(file, "", framework) for file in files if APPLICATION.fullmatch(file.name)):
            self._skip(manifest, f"it uses {framework}, which has acks=1 by default; give its settings with --client")

    def _add_defaults(self, manifest: Path) -> None:
        """A program that depends on a client, and has no file of settings, has the defaults of its library."""
        if self._has_given_file(manifest):
            return
        configured = {client.library for client in self._clients_of(manifest)}
        has_java = any(library.startswith("java") for library in configured)
        for library in libraries_in(manifest):
            if library in configured or (has_java and library.startswith("java")):
                continue
            has_safe_defaults = client_of("", library, {}).producer == client_of("", "java", {}).producer
            if not has_safe_defaults:
                why = f"it uses {library}, which is not safe by default; give its settings: --client {library}:FILE"
                self._skip(manifest, why)
            elif not any(client.library == library and not client.file for client in self.clients):
                note = f"{manifest} has {library}, whose defaults were assumed; give other settings with --client."
                self.clients.append(replace(client_of(f"the defaults of {library}", library, {}), notes=(note,)))


def _modules_called_by(path: Path) -> Iterator[Path]:
    if path.suffix.lower() == ".tf":
        with suppress(UserError):  # it is reported when the file is added
            for source in re.findall(r'\bsource\s*=\s*"(\.[\w ./-]*)"', read_text(path)):
                yield (path.parent / source).resolve()


def _declarations_in(path: Path, text: str, *, is_called: bool) -> Iterator[Declaration]:
    if path.suffix.lower() == ".tf" and "kafka_topic" in text:
        from logproof.checkers.audit.repository.terraform import read_terraform  # noqa: PLC0415 - it loads slowly

        yield from read_terraform(path, is_called=is_called)
    elif path.suffix.lower() in YAML:
        yield from _declarations_in_yaml(path, text)
    elif path.suffix.lower() == ".sh":
        yield from read_script(text, str(path))
    elif path.suffix.lower() in SETTINGS_SUFFIXES:
        settings = parse_properties(text, str(path))
        is_of_client = {"bootstrap.servers", "clusters"} & settings.keys()
        if BROKER_SETTINGS & settings.keys() and not is_of_client:
            is_only_controller = not is_broker(settings)
            if not is_only_controller or BROKER_DEFAULTS.keys() & settings.keys():
                yield DeclaredCluster(
                    str(path), f"{path}, line 1", brokers=None, nodes=[settings], has_unread_settings=is_only_controller
                )


def _declarations_in_yaml(path: Path, text: str) -> Iterator[Declaration]:
    """What a YAML file declares. The expressions of a template become variables, which stay unresolved."""
    text = METRICS.sub(lambda section: TEMPLATE_LINE.sub("", section[0]), text)
    plain = re.sub(
        r"\{\{(.{0,300}?)\}\}",
        lambda match: "$" + re.sub(r"[^\w.]+", "_", match[1]).strip("_"),
        TEMPLATE_LINE.sub("", text),
    )
    try:
        documents = parse_yaml(plain, str(path), splits_lists=True)
    except UserError:
        if plain == text:
            raise
        return
    declarations = list(read_strimzi(documents))
    for document in documents:
        declarations += read_compose(document, path)
        declarations += read_helm(document, str(path))
    has_cluster = any(
        isinstance(declaration, DeclaredCluster) and declaration.name == str(path) for declaration in declarations
    )
    declarations += read_script(plain, str(path), cluster=str(path) if has_cluster else None)
    template = TEMPLATE_LINE.search(text)
    if declarations and template:
        line = text.count("\n", 0, template.start()) + 1
        yield NotExamined(f"{path}, line {line}", "the template can't be resolved; audit the output of helm template")
        declarations = [
            replace(declaration, has_unread_settings=True) if isinstance(declaration, DeclaredCluster) else declaration
            for declaration in declarations
        ]
    yield from declarations
