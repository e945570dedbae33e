"""Finds the files of a repository that declare brokers, topics and clients, and hands each to its reader.

A file that creates one of these in a form that no reader understands makes the verdict unknown.
"""

import os
import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from shlex import quote
from typing import Final

from logproof.checkers.host.files.properties import Properties, parse_properties, read_text
from logproof.checkers.results.scope import Examined, NotExamined, Scope
from logproof.checkers.results.verdict import UserError
from logproof.systems.audit.repository import mentions
from logproof.systems.audit.repository.compose import is_named_for_development, mark_for_development
from logproof.systems.audit.repository.declarations import (
    BROKER_DEFAULTS,
    Declaration,
    UnreadDeployment,
    place_in,
    unread_place,
)
from logproof.systems.audit.repository.kubernetes import Workloads
from logproof.systems.audit.repository.leftovers import Leftovers
from logproof.systems.audit.repository.mirror_maker import read_mirror_maker
from logproof.systems.audit.repository.node_files import clusters_of_nodes
from logproof.systems.audit.repository.options import Exclusion
from logproof.systems.audit.repository.other_clients import (
    UNKNOWN_LIBRARY,
    advice_for,
    guessed_clients,
    libraries_installed_by,
    producers_in,
)
from logproof.systems.audit.repository.overlays import with_overlays
from logproof.systems.audit.repository.paths import RENDERED_BYTES_MAX, TERRAFORM_JSON
from logproof.systems.audit.repository.rendering import helm_advice
from logproof.systems.audit.repository.scripts import read_script
from logproof.systems.audit.repository.terraform_json import PLAN_NAME, damage_of_plan, read_terraform_json
from logproof.systems.audit.repository.yaml_declarations import YamlFile, clusters_in
from logproof.systems.audit.settings.client_files import read_client_file
from logproof.systems.audit.settings.client_versions import (
    COMMENT_OR_INDIRECT,
    framework_in,
    is_manifest,
    libraries_in,
)
from logproof.systems.audit.settings.clients import LIBRARIES, Client, client_of
from logproof.systems.audit.settings.profiles import APPLICATION, files_of, profile_of
lazy from logproof.systems.audit.repository.terraform import Module

YAML: Final = (".yml", ".yaml")
SETTINGS_SUFFIXES: Final = (*YAML, ".properties", ".conf", ".config", ".cfg")
SCRIPT: Final = re.compile(
    r"(?i).*\.(sh|bash|zsh|mk|bat|cmd|ps1)|(gnu)?makefile|justfile|(docker|container)file(\..*)?"
)
OTHER_FILE: Final = re.compile(
    r".*\.(tf|tfvars|hcl|env|json|jsonnet|libsonnet|cue|toml|ini|xml|j2|tpl|tmpl|gotmpl|template|nomad|bicep|nix|k?sql|java"
    r"|kts?|scala|groovy|clj|py|go|[cm]?js|ts|cs|fs|rs|rb|php|exs?|erl|lua|c|cc|cpp|service)|\.env\..*|Jenkinsfile|Tiltfile"
    r"|Vagrantfile|Procfile|.*\.(jinja2?|erb|tftpl|ya?ml\.(in|envsubst))"
)
LOCK_FILE: Final = re.compile(r"(package|pnpm|packages|composer)[-.]lock\.(json|yaml)|npm-shrinkwrap\.json")
IGNORED_FOLDER: Final = re.compile(r"\..*|node_modules|vendor|venv|site-packages|target|__pycache__|tests?|testdata")
BROKER_SETTINGS: Final = {"broker.id", "process.roles", "log.dirs", *BROKER_DEFAULTS}
COMMENT: Final = re.compile(r"(?m)^[ \t]*(?:#|//|/\*|\*(?![\w])).*")
CHART_DEPENDENCY: Final = re.compile(r"(?m)^[ -]+name: *[\"']?(?:kafka|cp-kafka|redpanda)[\"']? *$")
FILES_NAMED_MAX: Final = 5


class Repository:
    """What some files, and the files below some folders, declare. Raises UserError if a named file can't be read."""

    def __init__(
        self,
        paths: Sequence[Path],
        prefix: str = "",
        given: Sequence[Client] = (),
        exclusions: Sequence[Exclusion] = (),
        rendered: Mapping[str, str] = {},
    ) -> None:
        """`given` are the clients that the user has named. `rendered` has what tools have printed, by its name."""
        self.declarations: list[Declaration] = []
        self.clients: list[Client] = []
        self._examined: list[Examined] = []
        rule = "the audit is of what the files say"
        self._omissions = [
            NotExamined("the environment, and later changes of a running cluster", "they are not read", rule)
        ]
        self._prefix = prefix
        self._given = given
        self._exclusions = exclusions
        self._read_files = {file.resolve() for client in given if client.file for file in files_of(Path(client.file))}
        self._given_files = frozenset(self._read_files)
        self._leftovers = Leftovers()
        self._node_files: dict[Path, Properties] = {}
        self._other_libraries: dict[str, Path] = {}
        """For each client library other than Java's, a file that uses it."""
        self._modules: dict[Path, Module] = {}
        self._producers_in_code: list[tuple[str, str, Path]] = []
        """The library, the place and the file of each."""
        self._installed: dict[Path, list[str]] = {}
        """The client libraries that each script installs."""
        named = [path for path in paths if not path.is_dir()]
        found = [(file, top) for top in paths if top.is_dir() for file in self._files_below(top)]
        files = [file for file, _ in found]
        self._called_modules = {folder for path in (*named, *files) for folder in _modules_called_by(path)}
        for name, text in rendered.items():
            self._add_rendered(Path(name), text)
        for path in named:
            self._add_file(path)
        for path in files:
            self._add_found_file(path)
        for path in filter(is_manifest, reversed(files)):  # modules before their parent
            self._add_manifest(path)
        for script, libraries in self._installed.items():
            self._add_defaults(script, libraries)
        self._finish(files)
        self._apply_overlays(named, found)

    def _apply_overlays(self, named: Sequence[Path], found: Sequence[tuple[Path, Path]]) -> None:
        """`found` has each file of a folder with the top of that folder."""
        files = [file for file, _ in found]
        with_tops = (*found, *((file, file.parent) for file in named))
        development_files = {file for file, top in with_tops if is_named_for_development(file, top)}
        self.declarations = [mark_for_development(declared, development_files) for declared in self.declarations]
        # Compose applies these without being asked.
        overrides = [path.with_suffix(f".override{suffix}") for path in named for suffix in YAML]
        candidates = [path for path in (*named, *files, *overrides) if path.suffix.lower() in YAML]
        self.declarations = with_overlays(self.declarations, candidates, development_files)

    @property
    def scope(self) -> Scope:
        examined = self._examined
        if len(examined) > FILES_NAMED_MAX:  # the names of the files stand in parentheses
            counts = Counter[str]()
            for part in examined:
                counts[part.detail.partition(" (")[0]] += part.count
            examined = [Examined(count, "file", detail) for detail, count in counts.items()]
        return Scope() + Scope(tuple(examined), tuple(self._omissions))

    def _skip(self, subject: object, reason: str, rule: str = "") -> None:
        self.declarations.append(NotExamined(str(subject), reason, rule))

    def _is_excluded(self, path: Path) -> bool:
        exclusion = next((exclusion for exclusion in self._exclusions if exclusion.matches(path)), None)
        if exclusion is not None:
            self._skip(path, "it is left out", f"{exclusion.origin} asks for that")
            self._note_libraries(path)
        return exclusion is not None

    def _note_libraries(self, path: Path) -> None:
        """Note the libraries of a file that is left out. The user may have copied its settings into another file."""
        if not path.is_file():
            return
        with suppress(UserError):
            text = read_text(path)
            libraries = _dependencies_in(path) if is_manifest(path) else list(producers_in(text))
            if SCRIPT.fullmatch(path.name) or is_shell_script(path):
                libraries += libraries_installed_by(COMMENT.sub("", text))
            self._other_libraries |= {library: path for library in libraries if not library.startswith("java")}

    def _files_below(self, root: Path) -> Iterator[Path]:
        def skip_unreadable(error: OSError) -> None:
            self._skip(error.filename, "it can't be read")

        for folder, folders, names in os.walk(root, onerror=skip_unreadable):
            for name in sorted(folders):
                path = Path(folder, name)
                if self._is_excluded(path):
                    folders.remove(name)
                elif IGNORED_FOLDER.fullmatch(name):
                    folders.remove(name)
                    self._skip(path, "it is hidden, or has tests or dependencies", "name it to audit it")
                elif path.is_symlink() and not path.resolve().is_relative_to(root.resolve()):
                    self._skip(path, "it is a link to a folder elsewhere; name that, too")
            folders.sort()
            paths = (Path(folder, name) for name in sorted(names) if not LOCK_FILE.fullmatch(name))
            kept = (path for path in paths if path.is_file() and not self._is_excluded(path))
            # A base file comes before the files of its profiles, which are read with it.
            yield from sorted(kept, key=lambda file: (profile_of(file) or "", file))

    def _add_found_file(self, path: Path) -> None:
        """Unlike a file that the user has named, one that can't be read is only listed."""
        has_settings = path.suffix.lower() in (*SETTINGS_SUFFIXES, ".tf")
        is_known = (
            has_settings or SCRIPT.fullmatch(path.name) or OTHER_FILE.fullmatch(path.name) or is_shell_script(path)
        )
        if is_manifest(path) or not is_known:
            return
        try:
            self._add_file(path)
        except UserError as error:
            reason = str(error).removeprefix(str(path)).lstrip(":, ")
            if has_settings and not str(error).startswith(str(path)):  # such as another file of its Terraform module
                self._skip(path, f"it depends on a file that must be repaired: {error}")
            elif has_settings or PLAN_NAME.fullmatch(path.name):
                self._skip(path, f"{reason}; if it does not matter, use --exclude {quote(str(path))}")
            else:
                self._skip(path, reason, "it is data or generated code")

    def _add_rendered(self, path: Path, text: str) -> None:
        self._read_files.add(path.resolve())
        if TERRAFORM_JSON.match(text):
            self.declarations += read_terraform_json(text, str(path), self._leftovers)
        else:
            self._add_yaml(YamlFile(path, text, is_rendered=True))
        self._examined.append(Examined(1, "file", "that a tool has rendered"))

    def _add_found_plan(self, path: Path, text: str) -> None:
        """Unlike other JSON that can't be read, a damaged plan of Terraform makes the verdict unknown."""
        try:
            self._add_rendered(path, text)
        except UserError as error:
            self._leftovers.gaps[str(path)] = str(error)

    def _add_yaml(self, file: YamlFile) -> None:
        self.declarations += file.declarations
        for place in file.repeated_keys[:1]:
            self._leftovers.gaps[place] = "this key replaces an earlier one; remove one, or put --- between documents"
        self._leftovers.documents += ((file.path, document) for document in file.documents if document)

    def _add_file(self, path: Path) -> None:
        if path.resolve() in self._read_files:
            return
        suffix = path.suffix.lower()
        text = read_text(path, RENDERED_BYTES_MAX).replace("\r\n", "\n").replace("\r", "\n")
        if suffix == ".json" and (damage := damage_of_plan(path, COMMENT.sub("", text))):
            self._leftovers.gaps[str(path)] = damage
            return
        if not may_matter(path, text) or not may_matter(path, text := COMMENT.sub("", text)):
            return
        if TERRAFORM_JSON.match(text) and '"terraform_version"' in text:
            self._add_found_plan(path, text)
            return
        count_before = len(self.declarations)
        if suffix in YAML:
            self._add_yaml_file(path, text)
        elif suffix == ".tf":
            self._add_terraform(path)
        elif suffix in SETTINGS_SUFFIXES:
            self._add_settings_file(path, text)
        elif SCRIPT.fullmatch(path.name) or is_shell_script(path):
            topics = list(read_script(text, str(path)))
            self.declarations += topics
            self._installed[path] = libraries_installed_by(text)
            self._look_for(path, text, [] if topics else [mentions.TOPIC_SETTING])
        else:
            self._look_for(path, text, [mentions.TOPIC_SETTING, mentions.TOPIC_API, mentions.TOPICS_COMMAND])
        if any(not isinstance(found, NotExamined) for found in self.declarations[count_before:]):
            self._examined.append(Examined(1, "file", "of brokers and topics"))

    def _add_yaml_file(self, path: Path, text: str) -> None:
        file = YamlFile(path, text)
        is_resource = any("apiVersion" in document for document in file.documents)
        is_compose = any(key.startswith("services.") for document in file.documents for key in document)
        if file.declarations or is_resource or is_compose:
            self._add_yaml(file)
        elif not file.is_parsed:
            self._look_for(path, text, [mentions.TOPIC_SETTING, mentions.TOPIC_API])
        elif not self._add_client_file(path, text):
            self._add_yaml(file)

    def _add_terraform(self, path: Path) -> None:
        if path.parent not in self._modules:
            self._modules[path.parent] = Module(path.parent, is_called=path.parent.resolve() in self._called_modules)
        self.declarations += self._modules[path.parent].read(path)

    def _add_settings_file(self, path: Path, text: str) -> None:
        settings = parse_properties(text, str(path))
        is_of_client = {"bootstrap.servers", "clusters"} & settings.keys()
        if BROKER_SETTINGS & settings.keys() and not is_of_client:
            self._node_files[path] = settings
            self._examined.append(Examined(1, "file", "of brokers and topics"))
        elif not self._add_client_file(path, text):
            self._look_for(path, text, [mentions.TOPIC_SETTING])

    def _add_client_file(self, path: Path, text: str) -> bool:
        """Add the clients that a file configures, with their topics. Returns whether it is the file of a client."""
        try:
            self._add_clients(path)
        except UserError:
            if re.search(r"spring\.kafka|mp\.messaging", text) or (APPLICATION.fullmatch(path.name) and "acks" in text):
                raise
            return False
        topics = list(read_mirror_maker(path))
        self.declarations += topics
        if match := (mentions.REPLICATION_SETTING if topics else mentions.TOPIC_SETTING).search(text):
            self.declarations.append(unread_place(place_in(path, text, match), path))
        return True

    def _look_for(self, path: Path, text: str, patterns: Sequence[re.Pattern[str]]) -> None:
        """Name the first line of a file that configures a producer, or that has one of some patterns."""
        text = mentions.TRAILING_COMMENT.sub("", text)
        in_any_file = (
            mentions.PRODUCER_SETTING,
            mentions.OTHER_COMMAND,
            mentions.SHIPPER_OUTPUT,
            mentions.CONNECT_WORKER,
            mentions.RESOURCE_IN_TEXT,
        )
        matches = (pattern.search(text) for pattern in (*in_any_file, *patterns))
        producers = producers_in(text)
        self._other_libraries |= dict.fromkeys(producers, path)
        if match := next(filter(None, matches), None):
            self.declarations.append(unread_place(place_in(path, text, match), path, next(iter(producers), None)))
        else:
            self._producers_in_code += (
                (library, place_in(path, text, found), path) for library, found in producers.items()
            )

    def _add_clients(self, path: Path, framework: str = "") -> None:
        clients, scope = read_client_file(path, named=None, prefix=self._prefix, framework=framework)
        self.clients += clients
        self._examined += scope.examined
        self._omissions += scope.not_examined
        self._read_files.update(file.resolve() for file in files_of(path))

    def _finish(self, files: Sequence[Path]) -> None:
        """Read what spans several files, and name what is left over."""
        for module in self._modules.values():
            self.declarations += module.clusters()
        self.declarations += clusters_of_nodes(self._node_files)
        workloads = Workloads([document for _, document in self._leftovers.documents])
        self.declarations += workloads.declarations()
        self.declarations += self._leftovers.omissions(workloads.understood)
        cluster_files = [Path(cluster.name) for cluster in clusters_in(self.declarations)]
        chart_files = [path for path in files if path.name == "Chart.yaml"]
        for chart in chart_files:
            has_values = any(file.is_relative_to(chart.parent) for file in cluster_files)
            with suppress(UserError):  # it was reported when the file was added
                if not has_values and CHART_DEPENDENCY.search(read_text(chart)):
                    why = f"it depends on a chart of Kafka; {helm_advice(chart)}"
                    self.declarations.append(UnreadDeployment(str(chart), why))
        self.declarations += guessed_clients((*self._given, *self.clients), self._other_libraries)
        known = [client.library for client in (*self._given, *self.clients)]
        for library, place, path in self._producers_in_code:
            if not any(name.startswith(library) for name in known):
                self._skip(place, f"it makes a producer; {advice_for(library, path)}")

    # -- what the build files say

    def _add_manifest(self, manifest: Path) -> None:
        try:
            self._add_framework(manifest)
            self._add_defaults(manifest, _dependencies_in(manifest))
        except UserError as error:
            self._skip(manifest, str(error).removeprefix(str(manifest)).lstrip(":, "))

    def _clients_of(self, manifest: Path) -> list[Client]:
        folder = manifest.parent.parent if manifest.parent.name == "requirements" else manifest.parent
        return [client for client in self.clients if client.file and Path(client.file).is_relative_to(folder)]

    def _add_framework(self, manifest: Path) -> None:
        """Reads the settings of an application of which only the build file says that it sends to Kafka."""
        framework = framework_in(manifest)
        has_given_file = any(path.is_relative_to(manifest.parent.resolve()) for path in self._given_files)
        if framework is None or has_given_file:
            return
        if any(client.framework == framework for client in (*self._given, *self._clients_of(manifest))):
            return
        for file in sorted(manifest.parent.glob("src/main/resources/application.*")):
            with suppress(UserError):
                if APPLICATION.fullmatch(file.name):
                    self._add_clients(file, framework)
                    return
        self._skip(manifest, f"it uses {framework}, which has acks=1 by default; give its settings with --client")

    def _add_defaults(self, manifest: Path, libraries: Sequence[str]) -> None:
        """A program that depends on a client, and has no file of settings, has the defaults of its library."""
        configured = {client.library for client in (*self._given, *self._clients_of(manifest))}
        has_java = any(library.startswith("java") for library in configured)
        for library in libraries:
            if not library.startswith("java"):
                self._other_libraries[library] = manifest
            if library in configured or (has_java and library.startswith("java")):
                continue
            if library not in LIBRARIES:
                self._skip(manifest, f"it uses {library}; {advice_for(library, manifest)}")
            elif client_of("", library, {}).producer != client_of("", "java", {}).producer:
                self._skip(
                    manifest, f"it uses {library}, which is not safe by default; {advice_for(library, manifest)}"
                )
            elif not any(client.library == library and not client.file for client in self.clients):
                note = f"{manifest} has {library}, whose defaults were assumed; give other settings with --client."
                self.clients.append(replace(client_of(f"the defaults of {library}", library, {}), notes=(note,)))


def _dependencies_in(manifest: Path) -> list[str]:
    """The client libraries of a build file, also those whose defaults are not known. Raises UserError."""
    unknown = UNKNOWN_LIBRARY.findall(COMMENT_OR_INDIRECT.sub("", read_text(manifest)))
    return [*libraries_in(manifest), *dict.fromkeys(unknown)]


def may_matter(path: Path, text: str) -> bool:
    """Whether a file mentions Kafka, or has a name that only Kafka's settings have."""
    is_settings = path.suffix.lower() in SETTINGS_SUFFIXES
    if path.suffix.lower() in (".json", *YAML) and mentions.DASHBOARD.search(text) and "apiVersion" not in text:
        return False
    signs = mentions.KAFKA_MENTION, mentions.REPLICATION_SETTING, mentions.CONNECT_WORKER
    if any(pattern.search(text) for pattern in signs):
        return True
    has_topics = mentions.REPLICATION_FACTOR.search(text) and re.search(r"(?i)topic|partitions|default\.repl", text)
    is_of_mirror_maker = path.suffix == ".properties" and mentions.REPLICATION_FACTOR.search(text)
    return bool(has_topics or is_of_mirror_maker or (is_settings and mentions.PRODUCER_SETTING.search(text)))


def is_shell_script(path: Path) -> bool:
    """Whether a file without a suffix begins as a script of a shell does."""
    if path.suffix:
        return False
    try:
        with path.open("rb") as file:
            return bool(re.match(rb"#!.*sh\b", file.readline(80)))
    except OSError:
        return False


def _modules_called_by(path: Path) -> Iterator[Path]:
    if path.suffix.lower() == ".tf":
        with suppress(UserError):  # it is reported when the file is added
            for source in re.findall(r'\bsource\s*=\s*"(\.[\w ./-]*)"', read_text(path)):
                yield (path.parent / source).resolve()
