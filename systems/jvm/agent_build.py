"""Builds the agent, and the patched classes of the JDK, with nothing but that JDK. The result stays in the cache."""

import re
import shutil
import subprocess
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final, NamedTuple
from zipfile import ZipFile

from logproof.checkers.host.cache_folder import cache_folder
from logproof.checkers.host.cache_key import digest_of
from logproof.checkers.host.masking import without_secrets
from logproof.checkers.results.verdict import UserError
from logproof.systems.jvm.compiler import JAVA_MIN, QUICK_START, build_folder, run_compiler

SOURCES: Final = Path(__file__).with_name("agent")
SIMULATION: Final = Path("logproof", "simulation")
"""The package that becomes a part of the module java.base, since classes of the JDK call it."""
MAIN_CLASS: Final = "logproof.rewriting.Agent"
INTERNAL_PACKAGES: Final = ("jdk.internal.access", "jdk.internal.misc", "jdk.internal.reflect", "sun.nio.ch")
INTERNALS: Final = tuple(f"--add-exports=java.base/{package}=ALL-UNNAMED" for package in INTERNAL_PACKAGES)
LINES_SHOWN: Final = 3


class Agent(NamedTuple):
    """The agent for one JDK."""

    jar: Path
    patch: Path
    """A jar with the classes that replace those of java.base, or add to them."""

    @property
    def options(self) -> list[str]:
        """What a JVM needs to run it."""
        return [
            f"--patch-module=java.base={self.patch}",
            "--add-exports=java.base/logproof.simulation=ALL-UNNAMED",
            "-XX:+UnlockDiagnosticVMOptions",
            "-XX:-BytecodeVerificationRemote",  # rewritten methods have no frames for the verifier
            "-XX:+UnlockExperimentalVMOptions",
            "-XX:hashCode=2",  # an identity hash is 1, unless HashHooks.java has drawn one from the seed
            "-XX:-CheckIntrinsics",  # it would warn of the rewritten methods of StringBuffer
            "-XX:ActiveProcessorCount=2",
            "-XX:-OmitStackTraceInFastThrow",  # what a program sees must not depend on what has been compiled
        ]


def build_agent(java: str) -> Agent:
    """The agent for the JDK of a program `java`. Raises UserError."""
    version = describe_jdk(java)
    sources = sorted(SOURCES.rglob("*.java"))
    digest = digest_of([version, *(source.read_text(encoding="utf-8") for source in sources)])
    folder = cache_folder() / "java-agents" / digest
    agent = Agent(folder / "agent.jar", folder / "java.base.jar")
    if folder.is_dir():
        return agent
    with build_folder(folder) as built, TemporaryDirectory() as partial:
        classes = Path(partial, "classes")
        patch = Path(partial, "patch")
        run_compiler(java, sources, classes, INTERNALS, f"the agent can't be built with {java}")
        patch_jdk(java, classes, patch)
        shutil.move(classes / SIMULATION, patch / SIMULATION)
        write_jar(built / agent.jar.name, classes)
        write_jar(built / agent.patch.name, patch)
    return agent


def describe_jdk(java: str) -> str:
    """The lines that name the build of a JDK. Raises UserError if it is too old."""
    process = subprocess.run([java, "-version"], capture_output=True, text=True, check=False)  # noqa: S603 - the user's
    output = process.stderr + process.stdout
    major = re.search(r'version "(\d+)', output)
    if major is None or int(major[1]) < JAVA_MIN:
        first_line = without_secrets(output).strip().partition("\n")[0]
        raise UserError(f"{java} says {first_line!r}; a simulation needs a JDK of Java {JAVA_MIN} or newer")
    return output[major.start() :]


def patch_jdk(java: str, classes: Path, patch: Path) -> None:
    command = [java, *QUICK_START, "-cp", str(classes), "logproof.rewriting.PatchJdk", str(patch)]
    process = subprocess.run(command, capture_output=True, text=True, check=False)  # noqa: S603 - fixed
    output = without_secrets(process.stdout + process.stderr)
    if process.returncode != 0:
        raise UserError(f"the agent can't be built with {java}: {' '.join(output.splitlines()[:LINES_SHOWN])}")


def write_jar(path: Path, classes: Path) -> None:
    with ZipFile(path, "w") as jar:
        for file in sorted(classes.rglob("*.class")):
            jar.write(file, file.relative_to(classes))
