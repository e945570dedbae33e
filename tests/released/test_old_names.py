"""Old names stand for today's objects, and never hide anything of the user's."""

from __future__ import annotations

import runpy
import shutil
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import replace
from importlib import import_module
from pathlib import Path
from pkgutil import resolve_name
from typing import Any

import pytest

import logproof
from logproof import Ablation, Spec
from logproof.checkers.host.load_spec import load_spec
from logproof.checkers.search.subject import Subject
from logproof.cli.main import main
from logproof.old_names import modules, moved_modules, moved_names, tables
from logproof.specs.catalogue import find_spec
from logproof.specs.language.properties import properties
from logproof.specs.language.renamed_properties import current_property
from logproof.systems import system
from logproof.systems.custom_system import CustomClient
from tests.released.promises import HERE
from tests.tree import ROOT

FILES = HERE / "e05c63f" / "files"
pytestmark = pytest.mark.usefixtures("old_modules")


def test_every_entry_of_the_tables_leads_somewhere() -> None:
    for name in tables.MODULES:
        assert import_module(name).__all__
    for name, text in tables.NAMES.items():
        for old, new in tables.pairs(text).items():
            assert resolve_name(f"{name}:{old}") is resolve_name(f"{name}:{new}")
    for place, text in tables.MEMBERS.items():
        owner = resolve_name(f"logproof.{place}")
        members = {new for new in tables.pairs(text).values() if "." not in new}
        assert members <= {*dir(owner), *getattr(owner, "__annotations__", ())}


def test_a_module_that_has_moved_is_todays_module(monkeypatch, capsys):
    for old, new in moved_modules.MOVED.items():
        assert import_module(f"logproof.{old}") is import_module(f"logproof.{new}")
    assert resolve_name("logproof.reports.cli.main:main") is resolve_name("reports.cli.main:main") is main
    assert not modules.exists("logproof.reports.cli.nothing")
    monkeypatch.delitem(sys.modules, "logproof.reports.cli.program", raising=False)
    monkeypatch.setattr(sys, "argv", ["logproof", "recipes"])
    with pytest.raises(SystemExit, match="0"):
        runpy.run_module("logproof.reports.cli.program", run_name="__main__")
    assert "acks-1" in capsys.readouterr().out


def test_a_name_that_has_moved_is_todays_object():
    for module, successors in moved_names.MOVED_NAMES.items():
        for successor, names in successors.items():
            for name in names.split():
                assert resolve_name(f"logproof.{module}:{name}") is resolve_name(f"logproof.{successor}:{name}")


@pytest.mark.parametrize(
    ("spec", "action"),
    [
        ("replication_messages", "replication.kraft.controller:broker_restart_uncleanly"),
        ("unclean_election", "replication.kraft.unclean_election:leader_advance_high_watermark"),
        ("classic_group_offsets", "rebalancing.classic.with_offsets:consumer_leave"),
        ("consumer_group_offsets", "rebalancing.consumer.group_log:coordinator_fence"),
    ],
)
def test_an_action_of_a_split_module_is_the_one_that_its_spec_has(spec, action):
    assert resolve_name(f"logproof.specs.{action}") in find_spec(spec).actions


def test_the_error_for_a_deleted_module_has_the_name_that_was_imported():
    with pytest.raises(ModuleNotFoundError, match=r"logproof\.checkers\.fuzzers\.coordinators\.offset_rules"):
        import_module("logproof.checkers.fuzzers.coordinators.offset_rules")


def test_an_object_has_its_old_members(tmp_path: Path) -> None:
    (tmp_path / "broker.log").write_text("out of memory\n", encoding="utf-8")
    service = resolve_name("systems.service:Service")("broker", ["broker"], (), tmp_path / "broker.log")
    assert (service.running, service.last_words().endswith("out of memory")) == (False, True)


def test_the_folders_of_a_checkout_are_not_imported_a_second_time(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.syspath_prepend(ROOT)
    assert resolve_name("specs.language:Spec") is Spec
    assert resolve_name("specs.replication:SPEC") is find_spec("replication")
    assert resolve_name("systems.system:Sent") is system.Sent is system.SendResult


def test_a_name_that_never_existed_is_not_found() -> None:
    with pytest.raises(ModuleNotFoundError, match=r"model\.log\.nothing"):
        import_module("model.log.nothing")
    assert not hasattr(import_module("specs.language"), "Nothing")


@pytest.fixture
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """A project with a folder `specs`, which has a module `own`."""
    (tmp_path / "specs").mkdir()
    (tmp_path / "specs" / "own.py").write_text("OURS = True\n", encoding="utf-8")
    monkeypatch.syspath_prepend(tmp_path)
    yield tmp_path
    for name in [name for name in sys.modules if name.partition(".")[0] == "specs"]:
        del sys.modules[name]


def test_a_package_of_the_user_hides_the_old_one(project: Path) -> None:
    (project / "specs" / "__init__.py").touch()
    assert import_module("specs.own").OURS
    with pytest.raises(ModuleNotFoundError):
        import_module("specs.language")


@pytest.mark.usefixtures("project")
def test_a_plain_folder_of_the_user_keeps_its_modules_and_hides_no_others() -> None:
    assert import_module("specs.own").OURS
    assert import_module("specs.language").Spec is Spec


def test_an_old_spec_does_not_hide_the_package_of_the_next_one(project: Path) -> None:
    sys.path.remove(str(project))
    load_spec(f"{FILES}/lease.py:SPEC")
    (project / "specs" / "__init__.py").touch()
    (project / "next.py").write_text(
        "from specs.own import OURS\nfrom logproof.specs.log.log_order import SPEC\n", "utf-8"
    )
    assert load_spec(f"{project}/next.py:SPEC").name == "log_order"


def test_the_arguments_of_a_spec_are_taken_in_both_orders() -> None:
    mail = load_spec(f"{FILES}/mail.py:SPEC")
    assert [one.name for one in (*mail.bounds, *mail.ablations)] == ["people", "size", "losses", "unread", "unused"]
    first = mail.name, mail.doc, mail.state, mail.initial, mail.actions
    for place, name in enumerate(("invariants", "step_properties", "reachable", "liveness")):
        wanted = Spec(*first, **{name: getattr(mail, name)})
        assert Spec(*first, *[()] * place, getattr(mail, name)) == wanted
        assert Spec(*first, (), *[()] * place, getattr(mail, name)) == wanted
    assert Spec(*first, (), invariants=mail.invariants).invariants == mail.invariants
    assert Spec(*first, ablations=(Ablation("other", "by its constructor"),)).ablations[0].name == "other"
    with pytest.raises(logproof.SpecError, match="bound"):
        Spec(*first, bounds=(3,))


def test_a_spec_that_lists_its_bounds_may_read_two_of_one_name() -> None:
    mail, people = load_spec(f"{FILES}/mail.py:SPEC"), logproof.bound("people", 2, low=2, high=2, doc="again")
    spec = replace(mail, invariants=(lambda s: s.mail.count <= 2 * people,), bounds=(people,))
    assert [(bound.name, bound.default) for bound in spec.bounds[:2]] == [("people", 2), ("size", 3)]


def test_a_property_is_found_by_its_old_name() -> None:
    found = logproof.explore("log_order", options=logproof.SearchOptions(properties=("dense",)))
    assert found.properties == ("log_has_no_gaps",)
    assert current_property("dense", {"dense", "log_has_no_gaps"}) == "dense"


def test_log_matching_of_replication_keeps_its_meaning():
    options = logproof.SearchOptions(properties=("log_matching",))
    found = logproof.explore("replication", options=options, replicas=2, log_size=1)
    assert found.properties == ("replicas_agree_below_high_watermark",)
    assert resolve_name("logproof.specs.replication.properties:log_matching").__name__ == found.properties[0]
    assert resolve_name("specs.replication_messages_properties:log_matching").__name__ == "log_matching"


def test_a_counterexample_of_an_earlier_spec_is_migrated() -> None:
    for name in ("stale_fetch_response-epochs_never_decrease", "high_watermark_below_min_isr-leader_completeness"):
        assert isinstance(logproof.replay(FILES / "gallery" / f"replication_messages-{name}.json"), logproof.Replayed)


@pytest.mark.parametrize("base", [object, system.Client])
def test_a_client_is_asked_by_the_name_that_it_knows(base: Any) -> None:
    class Old(base):
        def committed(self, _keys: object) -> str:
            return "old"

    class Both(Old):
        def committed_offsets(self, _keys: object) -> str:
            return "new"

    assert [CustomClient(client()).committed_offsets([]) for client in (Old, Both)] == ["old", "new"]


def test_old_names_are_there_if_pytest_starts_after_logproof_was_imported(tmp_path):
    """Pytest then puts its own finder first, which loads the modules of plugins."""
    (tmp_path / "test_old.py").write_text("def test_old():\n    from logproof.systems.system import Sent\n")
    program = "import logproof, pytest; raise SystemExit(pytest.main(['-q', '-W', 'ignore']))"
    subprocess.run([sys.executable, "-c", program], cwd=tmp_path, check=True)  # noqa: S603


@pytest.mark.parametrize("other_file", ["other.py", "logproof.py", "logproof/__init__.py"])
def test_the_pth_file_leaves_the_module_of_a_user_alone_if_logproof_is_gone(tmp_path, other_file):
    (tmp_path / other_file).parent.mkdir(exist_ok=True)
    (tmp_path / other_file).touch()
    shutil.copy(ROOT / "tools" / "logproof_old_names.pth", tmp_path)
    (tmp_path / "model.py").write_text("print('my own module')")
    command = [sys.executable, "-S", "-E", "-c", "import site; site.addsitedir('.'); import model"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)  # noqa: S603
    assert (done.stdout, done.stderr) == ("my own module\n", "")


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("specs.log_order", "specs.log.log_order"),
        ("specs.kraft_replication.protocol", "specs.replication.small.messages"),
        ("specs.groups.classic.protocol", "specs.rebalancing.classic_group_offsets.protocol"),
        ("specs.groups.deleted_topic_offsets", "specs.offsets.findings.deleted_topic_offsets"),
        ("specs.clients.producer", "specs.transactions.producer"),
        ("specs.guarantees", "specs.catalogue.guarantees"),
        ("model.controller.metadata", "model.metadata"),
    ],
)
def test_a_module_of_release_0_5_is_found_under_its_old_name(old, new):
    package, _, name = f"logproof.{old}".rpartition(".")
    assert getattr(__import__(package, fromlist=[name]), name) is import_module(f"logproof.{new}")


def test_names_of_release_0_5_that_have_moved_to_another_module_are_still_in_their_old_one():
    assert import_module("logproof.specs.catalogue").properties is properties
    assert import_module("logproof.checkers.fuzzers.fuzzer").Fuzzer is Subject
