"""Each spelling that the command line had in an earlier release means what today's does, and no help shows it."""

import json
import re

import pytest

from logproof.checkers.results.verdict import UserError
from logproof.cli.catalogue import COMMANDS
from logproof.cli.main import make_parser, parse, parsers_below
from logproof.cli.spec_arguments import instance_of
from tests.released.promises import HERE

SAME = """\
app --thorough -- true = app --deep -- true
audit --fail-on lost,repeated,reordered,lost-by-settings = audit --fail-on lost_write,duplicate,nonmonotonic_send,lost-by-settings
check h --steps-max 5 --all = check h --max-steps 5 --verbose
check h --figures = check h -v
explore s --invariant p --property q --workers 2 --full = explore s --property p --property q --jobs 2 --verbose
gallery --long = gallery --verbose
prove s --steps 3 --invariant p --full = prove s --max-steps 3 --property p --verbose
record cluster --set mutant=b --set acks=1 = record cluster --bug b --set acks=1
replay f --full = replay f --verbose
verify --workers 2 --full = verify --jobs 2 --verbose
simulate cluster --mutant b --workers 2 --full --keep-going = simulate cluster --bug b --jobs 2 -v --keep-going
simulate --seeds 3 --json groups --seed -1 = simulate groups --seeds 3 --json --seed -1 --jobs 1
simulate controllers --mut b --schedule random --variant fixed --walks 10000 = simulate controllers --bug b
simulate transactions --depth 9 --invariant p --refine --seeds 1 = simulate spec transactions --max-steps 9 --property p --refine
simulate cluster --recipe slow-member --set members=5 = simulate rebalance --recipe slow-member --set members=5
simulate cluster --schedule counterexample --mutant b --seeds 5 --full = simulate counterexamples --bug b
simulate cluster --schedule cover --full --workers 2 = simulate cover --verbose
simulate cluster --mutant all --seeds 20 --keep-going = simulate bugs cluster --seeds 20
simulate groups --mutant=all --events 50 --workers 2 = simulate bugs groups --events 50 --jobs 2
simulate controllers --mutant b --workers 2 --full = simulate controllers --bug b --jobs 2 --verbose
simulate groups --mutant b --full = simulate groups --bug b --verbose
simulate spec s --mutant b --depth 9 --invariant p --full = simulate spec s --bug b --max-steps 9 --property p --verbose
simulate cluster --invariant p = simulate cluster --property p
simulate controllers --invariant p = simulate controllers --property p
simulate groups --invariant p = simulate groups --property p
simulate fuzzer f --mutant b --invariant p --workers 2 = simulate fuzzer f --bug b --property p --jobs 2
simulate counterexamples --mutant b = simulate counterexamples --bug b
simulate cover --mutant b --full = simulate cover --bug b --verbose
simulate bugs groups --workers 2 = simulate bugs groups --jobs 2
simulate s --variant v --ablate a = simulate spec s --variant v --ablate a""".splitlines()  # noqa: E501


@pytest.mark.parametrize("lines", SAME)
def test_an_old_line_means_the_same_as_the_new_one(lines):
    old, new = (parse(line.split()) for line in lines.split(" = "))
    assert old == new


@pytest.mark.parametrize(("old", "bug"), [("--variant", "kip_279"), ("--ablate", "unfenced_fetch")])
def test_a_bug_of_a_spec_is_its_variant_or_its_ablation(old, bug):
    before, now = (instance_of(parse(["explore", "replication", option, bug])) for option in (old, "--bug"))
    assert (before.variant.name, before.active_ablations) == (now.variant.name, now.active_ablations)
    assert now.variant.name == bug or bug in now.active_ablations


@pytest.mark.parametrize(
    "line", ["cluster --schedule cover --set topics=2", "groups --schedule cover", "s --keep-going"]
)
def test_what_simulate_refused_is_still_refused(line):
    with pytest.raises((UserError, SystemExit), match=r"does not have this option|^2$"):
        parse(["simulate", *line.split()])


def test_each_released_option_is_in_the_help_or_is_tested_here():
    parsers, tested = dict(parsers_below(make_parser(*COMMANDS))), [line.partition(" = ")[0] for line in SAME]
    tested += [f"{command} --variant --ablate" for command in ("explore", "prove", "simulate spec")]
    for file in HERE.glob("*/commands.json"):
        for command, options in json.loads(file.read_bytes()).items():
            name = command.removeprefix("logproof").strip()
            helps = [it.format_help() for other, it in parsers.items() if f"{other} ".startswith(f"{name} ")]
            shown = set(re.findall(r"--[\w-]+", " ".join(helps)))
            old = {word for line in tested if line.startswith(f"{name} ") for word in line.split()}
            assert not name or {it for it in options if it.startswith("--")} <= shown | old, command
