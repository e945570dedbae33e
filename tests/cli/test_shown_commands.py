"""Every command of logproof that the README, the docs, a help text or a recipe shows is run, and ends as expected.

The commands are collected from the site's pages, which have all help texts. So a new one is run without an
entry here, and must exit with 0. The tables say what differs. A name without values, such as `logproof audit
--bootstrap`, is only a mention: its command and its options must exist.

CI runs these tests after `logproof verify --quick`, whose results the commands that verify some guarantees then reuse.
"""

import json
import re
import shlex
import shutil
import signal
import subprocess
import sys
from contextlib import ExitStack, contextmanager

import pytest

from logproof.cli.catalogue import COMMANDS
from logproof.cli.init import APPLICATION, ASSIGNOR
from logproof.cli.main import main
from logproof.reports.gallery import FOLDER as GALLERY
from logproof.systems.record import recipes_command as recipes
from logproof.systems.workload.recipes import RECIPES
from tests.checkers.host.test_dask_workers import cluster_of
from tests.cli.test_help import options_of, parsers
from tests.command_line import heed_ctrl_c
from tests.manual import texts_with_commands
from tests.released.promises import HERE as RELEASED
from tests.systems.audit.settings.test_files import SOUND
from tests.systems.formulas import test_models_page
from tests.tree import ROOT

OFFSETS_LOG = ROOT / "tests" / "model" / "group" / "coordinator" / "__consumer_offsets-0"
PLACEHOLDERS = {
    r"findings NAME": "findings returning-leader",
    r"^prove --deep$": "prove index_search --deep",  # `verify --deep` has all deep proofs
    r"^verify --deep --executor": "verify CAP-1 --deep --fresh --executor",
    r"~/kafka --expected-failures expected.txt": "4.4.0 --quick --expected-failures known.txt",
    r"~/kafka --against 4.4.0": "4.4.0 --against 4.4.0 --quick",
    r"verify( --quick)? ID": r"verify\1 PART-2",
    r"failure NAME": "failure leader-cut-off",
    r"--bug NAME(.*) \S+NAME.json": r"--bug stale_fetch_response\1 saved.json",
    r"--property PROPERTY": "--property follower_take_response",
    r"--html FILE": "--html page.html",
    r" \| grep .*": "",  # these tests have no shell
    r"replay (FILE|logproof-failures/NAME.json)": "replay run.json",
    r"^init --assignor \.": "init --assignor example",
    r"mine.py:assign --promise": "assignor.py:assign --promise",
    r"-- ./my-consumer": "--max-seconds 2 -- python worker.py",
    r"^audit \.( |$)": "audit repository ",
    r"HISTORY": "history.jsonl",
    r"-- COMMAND": "-- python worker.py",
    r"groups (DIRECTORY|/var/\S+)": "groups __consumer_offsets-13",
    r"/var/kafka/": "broker-1/",
    r"/copies/|/data/|path/to/": "",
    r"'\.\.\.'": "'./broker --port {port}'",
    r"(--start '[^']*')": r"\1 --in-memory",
    r"^(verify --bootstrap \S+)": r"\1 --patience 90",  # on a busy machine, our server is slow
    r"^serve( --port 9092)?": "serve --port 0",
    r"--seeds 10000 --jobs 64": "--seeds 20 --jobs 2",
    r"--recipe protocols$": "--recipe protocols --set members=10",  # groups of 50 take minutes
    r"--duration 20min": "--duration 1s",
    r"history.jsonl --pipeline": "kcat-orders.jsonl kcat-invoices.jsonl --pipeline",
}
"""What a reader would fill in or adapt. The addresses of clusters become those of clusters that the test starts."""
EXIT_CODES = {
    r"^assignor (assignor.py|aiokafka|sticky --promise balanced$)": {1},
    r"^assignor --promise cooperative": {1, 2},  # the shorter search may end before its first move
    r"^replay \S+ --start": {0},
    r"^prove voting.py": {2},
    r"^verify --kafka(?!.*--against)": {1},
    r"^check trace.jsonl --spec isr_contract$": {1},
    r"^replay|^app|^model failure last-replica|^groups --seeds": {1},
    r"^simulate (?=.*--bug ).*--events 300": {0, 1},  # a shorter form may miss the bug
    r"^explore .*--bug buffer_emptied_for_new_leader": {0},  # the remedy of a finding
    r"^(explore|prove|simulate (spec|cluster|controllers|groups|fuzzer)) .*--bug": {1},
    r"^audit --bootstrap|--pipeline orders:invoices": {1},
}
NEED_OTHER_SOFTWARE = r"^groups|^record (kafka|tansu)|--reproduce|^systems install|--executor|--kafka"
TAKE_MINUTES = r"^verify (?!.*--(quick|start|bootstrap|list))|--deep|^simulate (cover|bugs)|--checkpoint"
SHORTER = {
    r"^(simulate (?!fuzzer).*)--seeds \d+": r"\1--events 300",
    r"(--recipe (slow-member|member-pauses --set).*)": r"\1 --set group.protocol=consumer",
    r"--recipe protocols": "--recipe protocols --set members=3",
    r"^(record (?!.*--duration).*--out .*)": r"\1 --operations 100",
    r"^(verify --(start|bootstrap).*)": r"\1 --quick OFF-5",
}
"""These take up to minutes. CI runs the shorter form, and `-m deep` the one that is shown."""
RUN_ELSEWHERE = {
    *(f"record cluster --recipe {name}" for name in RECIPES),  # tests/systems/workload/test_recipes.py
    *(f"record kafka --recipe {name}" for name in RECIPES if not RECIPES[name].bug),  # test_apache_kafka.py
    "verify --deep",  # tests/guarantees/test_deep_areas.py, one area at a time
    "replay logproof-scripts/kafka-controller-raised-min-isr-leaders_have_acknowledged_records.json --kafka ~/kafka",
    "app --simulate --input in --output out -- java -cp 'app.jar:lib/*' Worker",  # tested in `jvm`, as is the next
    "app --simulate --input in --output out -- java -jar app.jar --spring.kafka.bootstrap-servers={bootstrap}",
    "prove",  # `logproof verify` has the same proofs
    "simulate rebalance --recipe protocols --set members=3",  # tests/cli/test_group_recipes.py
    "simulate bugs groups --seeds 1000",  # tests/cli/test_group_bugs.py, with fewer seeds
    "simulate cover",  # tests/checkers/reference/replication/schedules/test_state_cover.py, as a deep test
    *(it.values[0] for it in test_models_page.COMMANDS if not it.marks),
    "verify",  # the nightly workflow, in shards
    "verify --pairs some",  # a part of it
    "verify --pairs all",  # the same checks with more pairs
    "verify core",
    "verify --shard ${{ matrix.shard }}/4",
    "verify --merge shards --format github",  # tests/cli/test_verify_shards.py, with a small selection
}
"""Other tests run these, or .ci/run does."""


def commands_in(text):
    """Those in lines of code, also after a prompt or a label, and those between backticks."""
    name = f"(?:{'|'.join(COMMANDS)}|--\\w+)(?![\\w-])"
    fenced = "\n".join(re.findall(r"(?s)```(.*?)```", text))
    code = "\n".join([fenced, *re.findall(r"^ {4}.*", text, re.MULTILINE)])
    lines = re.findall(rf"(?:^ *|\$ |: |&& )logproof ({name}.*?)(?: +#.*)?$", code, re.MULTILINE)
    spans = [" ".join(it.split()) for it in re.findall(rf"`logproof\s+({name}[^`]*)`", text)]
    return lines, spans


def is_mention(command):
    words = command.split()
    values = [it for it in words[1 + (words[0] in ("model", "simulate", "systems")) :] if not it.startswith("--")]
    return not values or (words[0] == "app" and "--" not in words)


def collect():
    """The commands to run, and the mentions."""
    texts = list(texts_with_commands())
    texts += ["\n".join(recipes.describe(recipes.as_json(name))) for name in recipes.COMMAND_OF]
    lines, spans = ({it for found in part for it in found} for part in zip(*map(commands_in, texts), strict=True))
    return sorted(lines | {it for it in spans if not is_mention(it)}), sorted(filter(is_mention, spans))


SHOWN, MENTIONED = collect()


def replace_all(table, command):
    for pattern, replacement in table.items():
        command = re.sub(pattern, replacement, command)
    return command


def cases():
    """The marker of each command line that is run."""
    markers = {}
    for shown in (it for it in SHOWN if it not in RUN_ELSEWHERE):
        command, short = (replace_all(PLACEHOLDERS, it) for it in (shown, replace_all(SHORTER, shown)))
        if re.search(NEED_OTHER_SOFTWARE, command):
            markers[command] = pytest.mark.real
        elif re.search(TAKE_MINUTES, command):
            markers[command] = pytest.mark.deep
        else:
            markers |= {command: pytest.mark.deep, short: ()}
    return [pytest.param(it, id=it, marks=marker) for it, marker in markers.items() if it not in RUN_ELSEWHERE]


@pytest.fixture
def files(tmp_path, monkeypatch):
    """The working directory has the files that the commands name."""
    stored = RELEASED / "3793b38" / "files"
    shutil.copytree(stored, tmp_path, dirs_exist_ok=True, ignore=shutil.ignore_patterns("broker-2"))
    copies = {
        "history.jsonl": stored / "served.jsonl", "source.jsonl": stored / "kcat-orders.jsonl",
        "mirror.jsonl": stored / "kcat-orders.jsonl", "run.json": stored / "run-cluster.json",
        "logproof-scenario.json": stored / "scenario.json", "worker.py": APPLICATION / "worker.py",
        "assignor.py": ASSIGNOR / "assignor.py",
        "lost.json": GALLERY / "replication-kip_279-strong_isr.json",
    }  # fmt: skip
    for name, source in copies.items():
        shutil.copy(source, tmp_path / name)
    for name in ("broker-2", "broker-3"):
        shutil.copytree(stored / "broker-1", tmp_path / name)
    lease, register, election, voting = (
        re.search(r"(?s)```python\n(.*?)```", (ROOT / "docs" / page).read_text(encoding="utf-8"))[1]
        for page in ("guides/specs.md", "reference/spec-language.md", "guides/from-tla.md", "guides/proofs.md")
    )
    script = {"kind": "broker", "version": 1, "steps": ["plain send 0", "reader read"]}
    texts = {
        "election.py": election, "voting.py": voting,
        "trace.jsonl": re.search(r"(?s)```json\n(.*?)```", (ROOT / "docs/guides/implementation.md").read_text())[1],
        "lease.py": lease, "big.py": lease, "register.py": register, "topics.txt": SOUND, "known.txt": "",
        "keys.txt": "alice\nbob\nalice\n", "application.yml": "spring:\n  kafka:\n    producer:\n      acks: all\n",
        "repository/server.properties": "default.replication.factor=3\nmin.insync.replicas=2\n",
        "own.py": (RELEASED / "5e26a40" / "files" / "toy_log.py").read_text() + "\nMyBroker = ToyLog\n",
        "broker": f'#!/bin/sh\ncd {ROOT} && exec {sys.executable} -m tests.systems.blackbox.served "$2"\n',
        "logproof-scripts/TXN-3-committed_unseen.json": json.dumps(script),
    }  # fmt: skip
    for name, text in texts.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text, encoding="utf-8")
    (tmp_path / "broker").chmod(0o755)
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("GITHUB_STEP_SUMMARY", raising=False)
    return tmp_path


@contextmanager
def serving(words):
    """The address of `logproof serve`. It must end with the exit code of Ctrl-C."""
    command = [sys.executable, "-m", "logproof.cli.program", *words]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, preexec_fn=heed_ctrl_c) as server:  # noqa: S603, PLW1509
        try:
            yield re.search(r"127\.0\.0\.1:\d+", server.stdout.readline())[0]
        finally:
            server.send_signal(signal.SIGINT)
            printed = server.communicate(timeout=120)[0]
    assert server.returncode == 130
    assert "--json" not in words or json.loads(printed)["verdict"] in ("holds", "unknown")


@pytest.fixture(scope="module")
def bootstrap():
    retention = "log.retention.check.interval.ms=5000"  # `verify` does not wait for the usual five minutes
    with serving(["serve", "--port", "0", "--topic", "orders:2", "--set", retention, "--json"]) as address:
        yield address


@pytest.mark.parametrize("command", cases())
def test_a_shown_command_runs(command, files, request):
    codes = next((codes for pattern, codes in EXIT_CODES.items() if re.search(pattern, command)), {0})
    with ExitStack() as stack:
        words = [sys.executable if word == "python" else word for word in shlex.split(command)]
        for place, word in enumerate(words):
            if word == "--bootstrap":
                words[place + 1] = request.getfixturevalue("bootstrap")
            elif word == "--executor":
                words[place + 1] = stack.enter_context(cluster_of(2))
            elif word.startswith("__consumer_offsets"):
                shutil.copytree(OFFSETS_LOG, files / word)
        if words[0] == "serve":
            stack.enter_context(serving(words))
        elif words[0] == "--completion":
            with pytest.raises(SystemExit, match="0"):
                main(words)
        else:
            assert main(words) in codes


def test_all_that_is_shown_or_mentioned_has_todays_spelling():
    assert len(SHOWN) > 100
    for command in (it for it in (*SHOWN, *MENTIONED) if not it.startswith("--")):
        words = shlex.split(command.partition(" -- ")[0])
        name = " ".join(words[:2]) if " ".join(words[:2]) in parsers() else words[0]
        assert {it for it in words if it.startswith("--")} <= options_of(parsers()[name]), command
        assert name not in ("model", "simulate", "systems") or len(words) == 1, command


def test_commands_are_found_wherever_a_page_has_them():
    text = "Run `logproof\nlist --json`.\n\n    pip install . && logproof verify  # all\n"
    text += "```\n$ logproof bugs R05\n```\nlogproof checks"
    assert commands_in(text) == (["bugs R05", "verify"], ["list --json"])
