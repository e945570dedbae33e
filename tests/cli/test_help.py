"""Whatever a help text lists is accepted, one thing has one spelling in all commands, and bash completes."""

import re
import shutil
import subprocess
from argparse import SUPPRESS
from functools import cache
from pkgutil import resolve_name

import pytest

from logproof.checkers.history.severity import SEVERITIES
from logproof.cli.catalogue import COMMANDS, ROLES
from logproof.cli.help_text import roles_of
from logproof.cli.main import main, make_parser, parse, parsers_below
from logproof.cli.simulate import SUBCOMMANDS
from logproof.systems.audit.command import FAIL_ON
from tests.command_line import logproof, logproof_json
from tests.released.promises import HERE as RELEASED
from tests.systems.audit.settings.test_files import SOUND
from tests.tree import ROOT

RECORDED = ROOT / "checkers" / "verify" / "recorded"
ENGINES = (
    "logproof.systems.audit.settings.audit.audit_settings",
    "logproof.systems.workload.simulated_clients.record",
    "logproof.systems.traces.command.read_files",
    "logproof.cli.explore.check_spec",
    "logproof.systems.record.command._record",
    "logproof.cli.simulate.group_recipes.play",
    "logproof.cli.simulate.runs.share_seeds",
    "logproof.systems.workload.simulated.record",
    "logproof.systems.record.catalogue.SystemEntry.check_ready",
)
"""Where a command has accepted its options, and would begin its work. The last one would look for a real system."""
ARGUMENTS = {
    "app": "-- true", "audit": "topics.txt", "check": "history", "explore": "log_order", "model causality": "history",
    "model failure": "last-replica", "model queue": "--rate 1 --service 1ms", "record": "cluster --out history",
    "replay": "file", "simulate bugs": "groups", "simulate spec": "log_order", "systems install": "kafka",
}  # fmt: skip
"""What commands require."""


class Accepted(BaseException):
    """Ends a command when it begins its work."""


@cache
def parsers():
    return dict(parsers_below(make_parser(*COMMANDS)))


def leaves():
    return {name: parser for name, parser in parsers().items() if not any(parsers_below(parser))}


def options_of(parser):
    return {option for action in parser._actions if action.help != SUPPRESS for option in action.option_strings}


def listed_lines(name):
    """A command line for each value in the lists of a help text."""
    for option, block in re.findall(r"^values of (\S+):\n((?:  .*\n)+)", parsers()[name].format_help(), re.MULTILINE):
        for argument, words in re.findall(r"^  (?:(\w+)[^:=\n]*: )?(\S.*(?:\n {4}.*)*)", block, re.MULTILINE):
            required = ARGUMENTS.get(name, "").split()
            for word in words.split():
                key, equals, values = word.rpartition("=")
                for value in (key + equals + it for it in re.split(r"\||\.\.", values)):
                    if option.isupper():
                        yield [value, *required[1:]]
                    elif value == "inconsistent":
                        yield [*required, option, value, "--level", "one_log"]
                    else:
                        yield [*([argument] if argument else required[:1]), *required[1:], option, value]
                    if (name, option, argument) == ("record", "--set", ""):
                        yield ["kafka", "--plan", option, value]


def test_each_listed_value_is_accepted(tmp_path, monkeypatch, capsys):
    def accepting(engine):
        """A lazy import may keep this function after the test."""
        original = resolve_name(engine)

        def accept(*arguments, **options):
            if resolve_name(engine) is accept:
                raise Accepted
            return original(*arguments, **options)

        return accept

    def is_accepted(words):
        try:
            main(words)
            return re.match(r"$|.* covers none of the operations", capsys.readouterr().err)  # for --model of `check`
        except Accepted:
            return True

    monkeypatch.chdir(tmp_path)
    (tmp_path / "topics.txt").write_text(SOUND)
    shutil.copy(RELEASED / "3793b38" / "files" / "served.jsonl", "history")
    lines = [[*name.split(), *words] for name in leaves() for words in listed_lines(name)]
    for engine in ENGINES:
        monkeypatch.setattr(engine, accepting(engine))
    assert [" ".join(words) for words in lines if not is_accepted(words)] == []
    assert ["record", "cluster", "--out", "history", "--set", "clients=4"] in lines
    assert {words[0] for words in lines} == {"audit", "check", "explore", "record", "simulate"}
    assert not is_accepted(["record", "cluster", "--out", "history", "--set", "client=4"])


def test_each_choice_and_each_default_in_a_help_text_is_accepted():
    tried = 0
    for name, parser in leaves().items():
        required = ARGUMENTS.get(name, "").split()
        for action in (it for it in parser._actions if it.option_strings and it.nargs != 0 and it.help != SUPPRESS):
            default = re.findall(r" \(([^ ()]+)\)$", action.help)
            for value in (*map(str, action.choices or ()), *default):
                found = getattr(parser.parse_args([f"{action.option_strings[0]}={value}", *required]), action.dest)
                usual = getattr(parser.parse_args(required), action.dest)
                assert value not in default or usual in (found, None, []), f"{name}: the default is not {value}"
                tried += 1
    assert tried > 100


def test_a_help_text_names_only_options_that_it_has_and_uses_the_usual_words():
    for name, parser in leaves().items():
        text = re.sub(r"`logproof [^`]*`|kafka-topics --describe|\n+examples:\n(?:  .*\n)+", "", unwrapped(parser))
        assert set(re.findall(r"(?<![\w-])--[a-z][\w-]*", text)) <= options_of(parser), name
        assert re.findall(r"\b(?:ablat|mutant|variant|switch|plant|draw|excuse|cure)\w*", text) == [], name


def unwrapped(parser):
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("COLUMNS", "400")
        return parser.format_help()


def test_one_thing_has_one_spelling_and_each_command_has_its_exit_codes():
    for name, parser in leaves().items():
        assert "--json" in options_of(parser)
        assert not any(re.search(r"-max$|budget|workers|^--(all|full|long)$", it) for it in options_of(parser)), name
        assert "" in roles_of(name), f"{name} has no exit codes"
        assert roles_of(name).keys() - {""} <= options_of(parser)
    assert {form.partition(" --")[0] for role in ROLES.values() for form in role.commands} <= parsers().keys()


def test_the_help_of_simulate_has_its_subcommands_and_no_bugs(capsys):
    with pytest.raises(SystemExit, match="0"):
        parse(["simulate", "--help"])
    text = capsys.readouterr().out
    assert re.findall(r"^    (\w+)", text, re.MULTILINE) == list(SUBCOMMANDS)
    assert "stale_fetch_response" not in text
    assert "--mutant" not in text


@pytest.mark.parametrize(
    ("failure", "harm"),
    [
        ("leader-cut-off --acks 1", "lost"),
        ("lose-response --no-idempotence", "repeated"),
        ("refused-request --no-idempotence", "reordered"),
    ],
)
def test_fail_on_means_the_same_for_a_history_and_for_an_audit(failure, harm, tmp_path):
    """A history with one harm fails `check` under the names that stand for this harm in `audit`."""
    _, found = logproof_json("model", "failure", *failure.split(), "--out", tmp_path / "history")
    harms = {it for it in ("lost", "repeated", "reordered") if found[it]}
    assert harm in harms
    for names in (*SEVERITIES, "lost_write", "duplicate", "nonmonotonic_send,int_nonmonotonic_send"):
        fails = any(harms & {*FAIL_ON[name]} for name in names.split(","))
        is_open = "nonmonotonic" in names and harm == "repeated"  # the second copy of a message may be out of order
        assert is_open or logproof("check", tmp_path / "history", "--fail-on", names)[0] == fails, names


def test_each_fail_on_counts_and_not_only_the_last(tmp_path):
    (topics := tmp_path / "topics.txt").write_text(SOUND.replace("min.insync.replicas=2", "min.insync.replicas=1"))
    for words in ("audit", topics), ("check", RECORDED / "minimal" / "lost_write.jsonl"):
        assert logproof(*words, "--fail-on", "duplicate")[0] == 0
        assert logproof(*words, "--fail-on", "lost_write", "--fail-on", "duplicate")[0] == 1


@pytest.mark.parametrize("line", ["check history --fail-on inconsistent", "simulate groups --set groups=0"])
def test_a_check_that_could_not_fail_is_refused(line, capsys):
    assert logproof(*line.split()) == (2, [])
    assert capsys.readouterr().err.startswith(f"logproof: {line[line.index('--') :]}")


def test_an_option_for_which_a_spec_declares_nothing_is_named():
    code, lines = logproof("explore", "log_order", "--set", "log_size=2", "--set", "max_records=2", "--refine")
    assert (code, "--refine checks nothing: the spec declares none" in lines) == (0, True)


def test_bash_completes_commands_options_and_values_but_no_old_spellings(capsys, monkeypatch):
    def complete(*words):
        call = f"COMP_WORDS=(logproof {' '.join(words)}); COMP_CWORD={len(words)}; _shtab_logproof"
        program = f'{script}\n{call}; echo "${{COMPREPLY[@]}}"'
        return subprocess.run(["bash"], input=program, text=True, capture_output=True, check=True).stdout.split()  # noqa: S607

    with pytest.raises(SystemExit, match="0"):
        parse(["--completion", "bash"])
    script = capsys.readouterr().out
    assert complete("sim") == ["simulate"]
    assert complete("simulate", "con") == ["controllers"]
    assert complete("simulate", "cluster", "--b") == ["--bug"]
    assert complete("record", "--recipe", "acks") == ["acks-1", "acks-all"]
    assert complete("verify", "--w") == []
    monkeypatch.chdir(ROOT)
    assert complete("record", "clu") == ["cluster"]
    assert complete("explore", "READ") == complete("audit", "--client", "READ") == ["README.md"]


def test_the_commands_that_write_files_print_json(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    code, found = logproof_json("init")
    assert (code, [(tmp_path / name).is_file() for name in found["wrote"]]) == (0, [True] * 4)
    assert logproof_json("systems", "install", "mock") == (0, {"name": "mock", "version": None, "ready": True})
    assert logproof_json("findings", "returning-leader", "--html", "page.html")[1]["name"] == "returning-leader"


def test_the_gallery_is_listed_as_json():
    entries = {it["name"]: it for it in logproof_json("gallery")[1]}
    assert entries["replication-kip_279-strong_isr"]["property"] == "strong_isr"
