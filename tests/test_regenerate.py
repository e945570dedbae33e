"""`tools/regenerate.py` names what is out of date, and writes it again. Each test works on copies of the files."""

import json
import shutil

import pytest

from logproof.checkers.prove import included
from logproof.checkers.reference.scenes.cover import SceneCover, read_cover
from logproof.checkers.verify import scenes
from logproof.checkers.verify.results import costs as stored
from logproof.reports import gallery
from logproof.specs import catalogue
from tools import regenerate
from tools.derived import by_tests, costs, cover, goals, hints
from tools.derived import gallery as derived_gallery


def run(capsys, *arguments):
    code = regenerate.main(arguments)
    return code, capsys.readouterr().out.splitlines()


@pytest.mark.parametrize("names", [["group_size"], pytest.param(catalogue.NAMES, marks=pytest.mark.deep, id="all")])
def test_an_empty_gallery_is_out_of_date_until_it_is_written(names, tmp_path, monkeypatch, capsys):
    wanted = {path.name for name in names for path in gallery.FOLDER.glob(f"{name}-*.json")}
    monkeypatch.setattr(gallery, "FOLDER", tmp_path)
    monkeypatch.setattr(derived_gallery, "NAMES", names)
    code, lines = run(capsys, "--check", "gallery")
    assert (code, lines[-1], list(tmp_path.iterdir())) == (1, "Run: python tools/regenerate.py gallery", [])
    assert "  group_size" in lines
    assert run(capsys, "gallery")[0] == 0
    assert {path.name for path in tmp_path.iterdir()} == wanted != set()
    assert run(capsys, "--check", "gallery") == (0, ["gallery: up to date"])


@pytest.mark.parametrize("damage", ["a file for no bug", "a step less"])
def test_a_wrong_file_of_the_gallery_is_replaced(damage, tmp_path, monkeypatch, capsys):
    originals = {path.name: path.read_bytes() for path in gallery.FOLDER.glob("group_size-*.json")}
    for name, content in originals.items():
        (tmp_path / name).write_bytes(content)
    first = json.loads(originals[min(originals)])
    name = "group_size-gone.json" if damage == "a file for no bug" else min(originals)
    (tmp_path / name).write_text(json.dumps(first | {"steps": first["steps"][:-1]}), encoding="utf-8")
    monkeypatch.setattr(gallery, "FOLDER", tmp_path)
    monkeypatch.setattr(derived_gallery, "NAMES", ["group_size"])
    assert [run(capsys, *arguments, "gallery")[0] for arguments in (["--check"], [], ["--check"])] == [1, 0, 0]
    assert {path.name for path in tmp_path.iterdir()} == set(originals)


def test_the_hints_of_a_changed_proof_are_stored_again(tmp_path, monkeypatch, capsys):
    name = "partition_log"
    for folder in ("HYPOTHESES", "CONTROLS", "CORES"):
        monkeypatch.setattr(included, folder, shutil.copytree(getattr(included, folder), tmp_path / folder))
    (included.CORES / f"{name}.json").unlink()
    monkeypatch.setattr(hints, "DIGESTS", tmp_path / "hints.json")
    monkeypatch.setattr(hints, "proofs_with_hints", lambda: [name])
    hints.DIGESTS.write_text(json.dumps({name: "of earlier code"}), encoding="utf-8")
    assert [run(capsys, *arguments, "hints")[0] for arguments in (["--check"], [], ["--check"])] == [1, 0, 0]
    assert included.read_table(included.CORES / f"{name}.json")


def test_a_scene_with_new_messages_outdates_the_cover(monkeypatch):
    monkeypatch.setattr(cover, "SCENES", {"retention": cover.SCENES["retention"]})
    assert set(cover.find_outdated()) == read_cover().keys() - {"retention"}
    monkeypatch.setattr(scenes, "read_cover", lambda: {"retention": SceneCover(single_faults=0, sequences=())})
    assert "retention" in cover.find_outdated()


def test_a_new_check_gets_a_cost_and_a_deleted_one_loses_it(tmp_path, monkeypatch, capsys):
    recorded = dict(stored.stored_costs())
    name = "scene-retention"
    file = tmp_path / "costs.json"
    others = {check: cost for check, cost in recorded.items() if check != name}
    file.write_text(json.dumps(others | {"deleted": 7}), encoding="utf-8")
    monkeypatch.setattr(stored, "COSTS", file)
    monkeypatch.setattr(costs, "COSTS", file)
    monkeypatch.setattr(costs, "seconds_of_fixed_work", lambda: 1.0)
    stored.stored_costs.cache_clear()
    try:
        assert run(capsys, "costs") == (0, ["costs: writing", f"  {name}", "  deleted"])
    finally:
        stored.stored_costs.cache_clear()
    assert json.loads(file.read_bytes()).keys() == recorded.keys()


def test_a_failed_test_names_its_page():
    output = "FAILED tests/a.py::test_b[docs/x y.md] - assert 1\nERROR tests/c.py\n3 failed\n"
    assert by_tests.FAILED_TEST.findall(output) == ["tests/a.py::test_b[docs/x y.md]", "tests/c.py"]


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["galery"], "'galery' is no kind of derived files; choose from claims, hints, gallery"),
        (["--only", "group_size"], "--only needs one KIND"),
        (["gallery", "--only", "none"], "'none' is no part of gallery"),
    ],
)
def test_a_wrong_argument_is_refused(arguments, message, capsys):
    with pytest.raises(SystemExit, match="2"):
        regenerate.main(arguments)
    assert message in capsys.readouterr().err


def test_a_new_goal_is_out_of_date_until_a_run_reaches_it(tmp_path, monkeypatch, capsys):
    easy, impossible = "a ProduceRequest", "a request that nobody sends"
    monkeypatch.setattr(goals, "REACHED", tmp_path / "goals.json")
    goals.REACHED.write_text('{"a goal that is gone": "cluster"}', encoding="utf-8")
    monkeypatch.setattr(goals, "list_goals", lambda: {easy, impossible})
    monkeypatch.setattr(goals, "runs_of_verify", lambda _missed: [("group-requests", 0), ("cluster", 0)])
    code, lines = run(capsys, "goals")
    assert (code, lines[-1]) == (1, f"goals: no run reaches this goal; let a fuzzer bring it about: {impossible}")
    assert (list(goals.read_reached()), goals.find_outdated()) == ([easy], [impossible])
