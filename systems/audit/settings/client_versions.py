"""Finds the client library and its version in the build files beside a file of settings.

Source: KAFKA-13598 for 3.0.0 and 3.1.0; the versions of dependencies that Spring Boot and Spring for Kafka manage.
Left out: parents in other folders, and libraries that only another dependency brings.
"""

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from logproof.checkers.host.files.properties import read_text
from logproof.systems.audit.settings.file_kinds import QUARKUS
from logproof.systems.audit.settings.prefixes import CLOUD_STREAM

MANIFESTS: Final = (
    "pom.xml", "build.gradle", "build.gradle.kts", "go.mod", "requirements.txt", "pyproject.toml", "Pipfile",
    "setup.py", "setup.cfg", "environment.yml", "package.json", "Cargo.toml", "Gemfile", "composer.json",
    "environment.yaml", "mix.exs", "rebar.config", "CMakeLists.txt", "meson.build", "conanfile.txt", "conanfile.py",
    "vcpkg.json", "packages.config", "Directory.Packages.props",
)  # fmt: skip
OTHER_MANIFEST: Final = re.compile(
    r"(.*/)?(requirements([\w.-]*|/[\w.-]+)\.(txt|in)|[^/]+\.([cf]sproj|vbproj|gemspec))"
)
FOR_DEVELOPMENT: Final = re.compile(r"(?<![a-z])(dev|development|tests?|testing|docs?|lint)(?![a-z])")
FOLDERS_MAX: Final = 5
"""How many folders are searched for the build file. From src/main/resources/config, it is in the fifth."""
VERSION: Final = (
    r"""(?:</artifactId>\s*<version>|:|["'],\s*version\s*[:=]\s*["']|["']\)?\s+version\s+["'])([0-9]+\.[0-9.]+)"""
)
NON_JAVA_LIBRARIES: Final = {
    r"confluent[-_]kafka|Confluent\.Kafka|rdkafka|quixstreams|karafka|@confluentinc/kafka-javascript": "librdkafka",
    r"RdKafka|(?i:cppkafka)|modern-cpp-kafka|\berlkaf\b": "librdkafka",
    r"faststream(\[|.*extras.*)[^\]\n]*confluent": "librdkafka",
    r"\baiokafka\b|\bfaust(-streaming)?\b|faststream(\[|.*extras.*)[^\]\n]*\bkafka": "aiokafka",
    r"/sarama\b": "sarama",
    r"segmentio/kafka-go": "kafka-go",
    r"twmb/franz-go": "franz-go",
}
FRAMEWORKS: Final = {
    r"quarkus-(smallrye-reactive-)?messaging-kafka": QUARKUS,
    r"spring-cloud-(stream-binder|starter-stream)-kafka(?!-streams)": CLOUD_STREAM,
}
"""The dependencies that send to Kafka with acks=1 even if no setting mentions Kafka."""
COMMENT_OR_INDIRECT: Final = re.compile(r"(?m)<!--(?s:.*?)-->|^[ \t]*(#|//).*|^.*// indirect")


def _numbers(version: str) -> tuple[int, ...]:
    return tuple(map(int, re.findall(r"[0-9]{1,9}", version)))


def java_library(version: str) -> str:
    """The library name of a version of kafka-clients. Confluent's 5 and 6 are Kafka 2, its 7 is 3, and its 8 is 4."""
    major, *minor_and_patch = _numbers(version)
    major = {5: 2, 6: 2, 7: 3}.get(major, major)
    if major == 3:
        # In 3.0.0 and 3.1.0, idempotence is not on by default (KAFKA-13598).
        return "java-3.0.0" if minor_and_patch[:2] in ([0, 0], [1, 0]) else "java-3"
    return "java-2" if major < 3 else "java"


def _java_in(text: str) -> str | None:
    """The library name of the Java client in a file of Maven or Gradle, if its version can be found."""
    variables = dict(re.findall(r"""\b([\w.-]{1,80})(?:>|["'\]]*\s*=\s*["']?)([0-9]+\.[0-9.]+)""", text))
    text = re.sub(r"\$\{?([\w.-]+)\}?", lambda match: variables.get(match[1], match[0]), text)
    if versions := re.findall(rf"(?<![\w-])kafka(?:-clients|-streams|_2\.1[0-9]){VERSION}", text):
        return java_library(min(versions, key=_numbers))
    if "kafka.version" in variables:
        return java_library(variables["kafka.version"])
    # Each framework has its first versions with Kafka 3.0.0, with a later Kafka 3, and with Kafka 4.
    for name, first_versions in (
        ("spring-kafka", ((2, 8), (2, 8, 4), (4,))),
        (r"spring-boot-starter-parent|spring-boot-dependencies|org\.springframework\.boot", ((2, 6), (2, 6, 5), (4,))),
    ):
        matched = re.search(rf"(?:{name}){VERSION}", text)
        if matched and "kafka" in text:
            reached = [first for first in first_versions if _numbers(matched[1]) >= first]
            return ("java-2", "java-3.0.0", "java-3", "java")[len(reached)]
    return None


def is_manifest(path: Path) -> bool:
    """Whether a file lists the dependencies that a program has when it is deployed."""
    is_other = OTHER_MANIFEST.fullmatch(path.as_posix()) and not FOR_DEVELOPMENT.search(path.name.lower())
    return path.name in MANIFESTS or bool(is_other)


def framework_in(manifest: Path) -> str | None:
    """The entry of `FRAMEWORKS` that a build file names. Raises UserError if it can't be read."""
    text = COMMENT_OR_INDIRECT.sub("", read_text(manifest))
    return next((framework for pattern, framework in FRAMEWORKS.items() if re.search(pattern, text)), None)


def libraries_in(manifest: Path) -> Iterator[str]:
    """The client libraries that a build file names. Raises UserError if it can't be read."""
    text = COMMENT_OR_INDIRECT.sub("", read_text(manifest))
    if manifest.name.startswith(("pom", "build")):
        properties = manifest.with_name("gradle.properties")
        if library := _java_in(text + "\n" + (read_text(properties) if properties.is_file() else "")):
            yield library
        return
    yield from non_java_libraries_in(text)


def non_java_libraries_in(text: str) -> Iterator[str]:
    """The client libraries in a list of dependencies, other than Java's."""
    yield from dict.fromkeys(library for pattern, library in NON_JAVA_LIBRARIES.items() if re.search(pattern, text))
    if match := re.search(r"kafka[-_]python(-ng)?(?:\[.*?\])?[ =~>^\"]*(<?)=?([0-9][0-9.]*)?", text):
        fork_suffix, less_than, version_text = match.groups()
        version = _numbers(version_text or "3")
        if fork_suffix or version < (2, 2):
            yield "kafka-python-2.1"
        else:
            yield "kafka-python-2" if version < (3,) or less_than else "kafka-python"


def library_beside(path: Path, family: str | None) -> tuple[str, str] | None:
    """The one library of the nearest build file that fits the names in a file of settings, and that build file."""
    fitting = ("kafka-python", "aiokafka") if family == "kafka-python" else (family or "",)
    for folder in path.absolute().parents[:FOLDERS_MAX]:
        manifests = [folder / name for name in MANIFESTS if (folder / name).is_file()]
        libraries = {
            library: manifest.name
            for manifest in manifests
            for library in libraries_in(manifest)
            if library.startswith(fitting)
        }
        if libraries or (folder / ".git").exists():
            return next(iter(libraries.items())) if len(libraries) == 1 else None
    return None
