"""Programs on other frameworks get their right verdicts. Each is built once, and skipped without its tools."""

import json
import shlex
import shutil
import subprocess
from pathlib import Path

import pytest

from logproof.cli.main import main

pytestmark = pytest.mark.real
FRAMEWORKS = Path(__file__).with_name("frameworks")
TOOLS = {"pom.xml": "mvn", "go.mod": "go", "package.json": "npm", "requirements.txt": "python3"}
EXACTLY_ONCE = "--output out --promise exactly-once"
AHEAD, REFUSED = "it commits before the write is acknowledged", "it ignores that the brokers have refused a write"
PROGRAMS = {
    "sarama leader": (
        "--output out",
        "lost",
        ["it writes with acks=1, so a write is acknowledged when only the leader has it"],
    ),
    "sarama": ("--output out", "holds", None),
    "kafka-streams copy": ("--output out", "holds", None),
    "kafka-streams filter": ("--output out --expect baseline", "holds", None),
    "kafka-streams total processing.guarantee=exactly_once_v2": (
        f"{EXACTLY_ONCE} --expect last-per-key",
        "holds",
        None,
    ),
    "kafka-streams skips": ("--output out", "lost", [REFUSED]),
    "spring-kafka --waits=true --dead-letters=true": ("--output out", "holds", None),
    "spring-kafka --waits=true": ("--output out", "lost", [REFUSED]),
    "spring-kafka": ("--output out", "lost", [REFUSED, AHEAD]),
    "kafka-connect sink": ("--effects 'cat {directory}/out.txt'", "holds", None),
    "kafka-connect mirror errors.tolerance=all": ("--output a.in", "lost", [REFUSED]),
    "quix": ("--output out", "holds", None),
    "quix plain": ("--output out", "lost", [REFUSED, AHEAD]),
    "franz-go sync": ("--output out", "holds", None),
    "franz-go transactions": (EXACTLY_ONCE, "holds", None),
    "franz-go async 10s": ("--output out", "lost", [AHEAD]),
    "kafkajs": ("--output out", "holds", None),
    "kafkajs unawaited": ("--output out", "lost", [AHEAD, REFUSED]),
    "bytewax": ("--output out", "lost", None),
    "faust at_least_once": ("--output out", "lost", None),
    "faust exactly_once": ("--output out --promise at-most-once", "repeated", None),
}


@pytest.mark.parametrize("program", PROGRAMS)
def test_a_program_gets_its_verdict(program, tmp_path, capsys):
    (name, *arguments), (options, verdict, causes) = program.split(), PROGRAMS[program]
    tool = next(tool for file, tool in TOOLS.items() if (FRAMEWORKS / name / file).exists())
    if shutil.which(tool) is None:
        pytest.skip(f"{tool} is not on the PATH")
    subprocess.run([run := str(FRAMEWORKS / name / "run"), "--build"], check=True)  # noqa: S603
    saved = ["--save", str(tmp_path / "saved.json")]
    main(["app", "--input", "in", *shlex.split(options), *saved, "--json", "--", run, *arguments])
    result = json.loads(capsys.readouterr().out)
    assert (result["violation"] or {"kind": result["verdict"]})["kind"] == verdict, result
    assert causes is None or result["violation"]["cause"] in causes
