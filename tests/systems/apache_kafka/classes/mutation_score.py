"""Measures which branches of Apache Kafka `verify --kafka` reaches, and how many wrong conditions it notices.

    python -m tests.systems.apache_kafka.classes.mutation_score --mutants 60 --percent 25

First, each part runs with JaCoCo. Then lines are drawn from those whose condition was evaluated. A mutant negates the
first condition of its line, and is caught if a run violates a property that the unchanged classes don't violate without
a known finding. No line is left out for being harmless, such as one that only decides what is logged.

It needs `logproof systems install kafka` and `mvn`.
"""

import argparse
import subprocess
from collections import Counter, defaultdict
from hashlib import sha256
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest.mock import patch
from xml.etree import ElementTree as ET
from zipfile import ZipFile

from logproof.checkers.environment.choices import choices_from_seed
from logproof.reports.gallery import FOLDER
from logproof.systems.apache_kafka.classes import jvm
from logproof.systems.apache_kafka.classes.build import find_build
from logproof.systems.apache_kafka.parts import ON_WHOLE_SERVERS, list_parts
from logproof.systems.kafka_install import java
from tests.systems.apache_kafka.classes.agent import ControlAgent, fetch_jar, java_agent, new_violations

JACOCO_VERSION = "0.8.12"
PACKAGES = {
    "kafka.cluster": "Partition",
    "kafka.coordinator.transaction": "TransactionCoordinator TransactionStateManager",
    "kafka.server": "AbstractFetcherThread ReplicaManager",
    "org.apache.kafka.controller": "PartitionChangeBuilder PartitionReassignmentReplicas ReplicationControlManager",
    "org.apache.kafka.coordinator.group": "GroupMetadataManager OffsetMetadataManager",
    "org.apache.kafka.coordinator.group.classic": "ClassicGroup",
    "org.apache.kafka.coordinator.group.modern.consumer": "ConsumerGroup CurrentAssignmentBuilder",
    "org.apache.kafka.coordinator.transaction": "TransactionMetadata",
    "org.apache.kafka.storage.internals.epoch": "LeaderEpochFileCache",
    "org.apache.kafka.storage.internals.log": "ProducerAppendInfo ProducerStateManager UnifiedLog",
}
CLASSES = {name: f"{package}.{name}" for package, names in PACKAGES.items() for name in names.split()}
SHOWN_METHODS = 5


def violations_by_run(part, build, percent):
    runs = max(part.runs["default"] * percent // 100, part.runs["quick"])
    with part.start(build) as run:
        for seed in range(runs):
            yield new_violations(run(choices_from_seed(seed)))


def run_with_jacoco(part, build, percent, record):
    """Write the coverage of a part to `record`. Returns the violations of the unchanged classes."""
    kill = jvm.Jvm.__exit__

    def terminate(driver, *exception):
        driver.process.terminate()  # JaCoCo writes in a shutdown hook
        driver.process.wait()
        kill(driver, *exception)

    jar = fetch_jar("org.jacoco", "org.jacoco.agent", JACOCO_VERSION, "runtime")
    options = f"destfile={record},includes={':'.join(CLASSES.values())}"
    with java_agent(jar, options), patch.object(jvm.Jvm, "__exit__", terminate):
        return set().union(*violations_by_run(part, build, percent))


def extract_classes(build, folder):
    wanted = {f"{name.replace('.', '/')}.class" for name in CLASSES.values()}
    for jar in build.jars:
        with ZipFile(jar) as archive:
            for member in wanted.intersection(archive.namelist()):
                archive.extract(member, folder / "classes")


def read_coverage(records, folder):
    command = [java(), "-jar", fetch_jar("org.jacoco", "org.jacoco.cli", JACOCO_VERSION, "nodeps"), "report", *records]
    command += ["--quiet", "--classfiles", folder / "classes", "--xml", folder / "coverage.xml"]
    subprocess.run(command, check=True)  # noqa: S603 - fixed
    return ET.parse(folder / "coverage.xml").getroot()  # noqa: S314 - JaCoCo has just written it


def count_branches(element, kind):
    return sum(int(counter.get(kind)) for counter in element.findall("counter[@type='BRANCH']"))


def print_coverage(report):
    for element in *sorted(report.iter("class"), key=lambda element: element.get("name")), report:
        covered = count_branches(element, "covered")
        total = covered + count_branches(element, "missed")
        print(f"{element.get('name')}: {covered} of {total} branches are reached")
        missed = Counter()
        for method in element.findall("method"):
            missed[method.get("name")] += count_branches(method, "missed")
        for name, branches in (+missed).most_common(SHOWN_METHODS):
            print(f"    {branches} are not reached in {name}")


def evaluated_lines(report):
    """The class and the number of each line in which a branch was taken."""
    for source in report.iter("sourcefile"):
        name = Path(source.get("name")).stem
        yield from ((name, int(line.get("nr"))) for line in source.iter("line") if int(line.get("cb")))


def judge_mutant(parts, build, percent, usual):
    """The result and its reason. The result is None if the line has no condition to negate, but a switch."""
    try:
        for part in parts:
            for violations in violations_by_run(part, build, percent):
                if violations - usual:
                    return "caught", f"{part.name}: {min(violations - usual)}"
    except jvm.DriverError as error:
        return None if "fits nowhere" in str(error) else "no verdict", str(error)
    return "survived", ", ".join(part.name for part in parts)


def measure(options, folder):
    agent = ControlAgent(find_build(), folder)
    extract_classes(agent.build, folder)
    usual = set()
    parts_of_lines = defaultdict(list)
    parts = list_parts(FOLDER)
    del parts["clients"]  # it runs no class of a broker
    for name in ON_WHOLE_SERVERS:  # these are not in the usual gate, and have their own agent
        del parts[name]
    for part in parts.values():
        record = folder / f"{part.name}.exec"
        usual |= run_with_jacoco(part, agent.build, options.percent, record)
        for line in evaluated_lines(read_coverage([record], folder)):
            parts_of_lines[line].append(part)
    print_coverage(read_coverage(folder.glob("*.exec"), folder))

    # In the order of their hashes, the lines of a sample mostly stay the same when the runs reach further lines.
    results = Counter()
    for name, number in sorted(parts_of_lines, key=lambda line: sha256(f"{options.seed} {line}".encode()).digest()):
        if results.total() >= options.mutants:
            break
        with agent.applying([{"class": CLASSES[name], "method": ".*", "negated_line": number}]):
            result, reason = judge_mutant(parts_of_lines[name, number], agent.build, options.percent, usual)
        if result is not None:
            results[result] += 1
            print(f"{name}:{number} {result} ({reason})", flush=True)
    print(f"{results.total()} of {len(parts_of_lines)} lines were mutated: {dict(results)}")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--mutants", type=int, default=60, help="the size of the sample; 0 measures only the coverage")
    parser.add_argument("--percent", type=int, default=100, help="the share of the default runs that each part has")
    parser.add_argument("--seed", type=int, default=0, help="selects the sample")
    options = parser.parse_args()
    with TemporaryDirectory() as folder:
        measure(options, Path(folder))


if __name__ == "__main__":
    main()
