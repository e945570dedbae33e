"""Changes Apache Kafka's classes when they are loaded, for the controls and for the mutation score."""

import json
import subprocess
from dataclasses import replace
from pathlib import Path
from unittest.mock import patch
from zipfile import ZipFile

from logproof.checkers.host.cache_folder import cache_folder
from logproof.systems.apache_kafka.classes import jvm


def fetch_jar(group, name, version, classifier=None):
    """A jar from Maven, which is kept in the cache. Raises FileNotFoundError if that takes `mvn`, and there is none."""
    classifiers = [classifier] if classifier else []
    jar = cache_folder() / name / f"{'-'.join([name, version, *classifiers])}.jar"
    if not jar.is_file():
        jar.parent.mkdir(parents=True, exist_ok=True)
        command = ["mvn", "-B", "-q", "--strict-checksums", "dependency:copy", f"-DoutputDirectory={jar.parent}"]
        command.append(f"-Dartifact={':'.join([group, name, version, 'jar', *classifiers])}")
        subprocess.run(command, check=True, cwd=jar.parent)  # noqa: S603 - fixed
    return jar


def java_agent(jar, options):
    """A context in which each JVM of a driver starts with an agent."""
    return patch.object(jvm, "JVM_OPTIONS", (*jvm.JVM_OPTIONS, f"-javaagent:{jar}={options}"))


class ControlAgent:
    """ControlAgent.java as a jar in a folder. Drivers must be started with its `build`, which has Javassist."""

    def __init__(self, build, folder):
        self.build = replace(build, jars=(*build.jars, fetch_jar("org.javassist", "javassist", "3.30.2-GA")))
        self.jar = folder / "agent.jar"
        classes = jvm.compile_driver([Path(__file__).with_name("ControlAgent.java")], self.build)
        with ZipFile(self.jar, "w") as jar:
            jar.writestr("META-INF/MANIFEST.MF", "Premain-Class: ControlAgent\n")
            for compiled in classes.glob("*.class"):
                jar.write(compiled, compiled.name)

    def applying(self, changes):
        file = self.jar.with_name("changes.json")
        file.write_text(json.dumps(changes), encoding="utf-8")
        return java_agent(self.jar, file)


def new_violations(outcome):
    unexplained = (one.violation for one in (outcome, *outcome.further) if one.violation and not one.reached)
    return {f"{violation.clause} {violation.property}" for violation in unexplained}
