"""What docs/ says is true: its examples run, its drawings are what the commands print, and its links lead somewhere."""

from __future__ import annotations

import re
import runpy
from pathlib import Path

import pytest

from logproof import simulator
from logproof.checkers.explore.explore import explore
from logproof.checkers.explore.options import SearchOptions
from logproof.checkers.host.load_spec import instantiate, load_spec
from logproof.checkers.results.verdict import Holds, Violated
from logproof.reports.counterexample import draw
from logproof.reports.gallery.variants import entry_of
from tests.command_line import logproof

DOCS = Path(__file__).parent.parent / "docs"
DRAWING = re.compile(r"```text\nlogproof replay (\S+)\n.*?```", re.DOTALL)
PAGES_WITH_DRAWINGS = sorted(page for page in DOCS.rglob("*.md") if DRAWING.search(page.read_text(encoding="utf-8")))


def test_the_example_holds_and_shows_its_bug(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    text = (DOCS / "guides/specs.md").read_text(encoding="utf-8")
    (example,) = re.findall(r"```python\n(.*?)```", text, re.DOTALL)
    monkeypatch.chdir(tmp_path)
    Path("lease.py").write_text(example, encoding="utf-8")
    spec = load_spec("lease.py:SPEC")
    assert isinstance(explore(instantiate(spec, {}), SearchOptions()).verdict, Holds)
    unfenced = instantiate(spec, {}, ablations=["unfenced"])
    verdict = explore(unfenced, SearchOptions()).verdict
    assert isinstance(verdict, Violated)
    table = [line.rstrip() for line in draw(unfenced, verdict).splitlines() if "│" in line]
    assert "\n".join(f"    {line}" for line in table[1:]) in text


@pytest.mark.parametrize(("fairness", "code"), [("strong=True", 0), ("strong=False", 1)])
def test_the_example_of_the_language_needs_strong_fairness(tmp_path, fairness, code):
    example, _ = examples_of_the_language()
    (tmp_path / "register.py").write_text(example.replace("strong=True", fairness), encoding="utf-8")
    assert logproof("explore", f"{tmp_path / 'register.py'}:SPEC")[0] == code


def examples_of_the_language():
    return re.findall(r"(?s)```python\n(.*?)```", (DOCS / "reference/spec-language.md").read_text(encoding="utf-8"))


@pytest.mark.parametrize(("step", "code"), [("s.high_watermark += 1", 0), ("s.high_watermark = s.end", 1)])
def test_the_example_of_a_refinement_commits_one_record_at_a_time(tmp_path, step, code):
    _, example = examples_of_the_language()
    (tmp_path / "log.py").write_text(example.replace("s.high_watermark += 1", step), encoding="utf-8")
    assert logproof("explore", f"{tmp_path / 'log.py'}:SPEC", "--set", "size=5")[0] == code


@pytest.mark.derived
@pytest.mark.parametrize("page", PAGES_WITH_DRAWINGS, ids=lambda page: page.stem)
def test_drawings_are_what_the_commands_above_them_print(page: Path, request: pytest.FixtureRequest) -> None:
    text = page.read_text(encoding="utf-8")
    drawn = DRAWING.sub(lambda found: f"```text\nlogproof replay {found[1]}\n\n{table_of(found[1])}\n```", text)
    if request.config.getoption("--rewrite-scenarios"):
        page.write_text(drawn, encoding="utf-8")
    assert drawn == text


@pytest.mark.derived
def test_the_picture_of_the_readme_is_its_counterexample(tmp_path: Path, request: pytest.FixtureRequest) -> None:
    folder = DOCS / "images" if request.config.getoption("--rewrite-scenarios") else tmp_path
    drawn = folder / "lost-record.svg"
    assert logproof("replay", "replication-kip_279-strong_isr", "--svg", drawn)[0] == 1
    assert drawn.read_bytes() == (DOCS / "images" / drawn.name).read_bytes()


def test_the_scenario_of_the_readme_passes(tmp_path):
    (example,) = re.findall(r"(?s)```python\n(.*?)```", (DOCS.parent / "README.md").read_text(encoding="utf-8"))
    (tmp_path / "example.py").write_text(example, encoding="utf-8")
    runpy.run_path(str(tmp_path / "example.py"))["test_an_outdated_member_cannot_commit"]()


def test_the_readme_shows_at_most_six_commands():
    text = (DOCS.parent / "README.md").read_text(encoding="utf-8")
    assert len(re.findall(r"(?m)(?:^ {4}|&& |`)(?:logproof [a-z]|pytest\b)", text)) <= 6


def table_of(name: str) -> str:
    """The table of a counterexample in the gallery, as it is drawn now."""
    replayed = entry_of(name)
    drawing = draw(replayed.instance, replayed.violated)
    return "\n".join(line.rstrip() for line in drawing.splitlines() if "│" in line or "┼" in line)


def test_the_history_that_lost_a_message_is_checked_as_shown(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    text = (DOCS / "guides/histories.md").read_text(encoding="utf-8")
    events = re.findall(r"^ {4}(\{\"process\": .*\})$", text, re.MULTILINE)
    monkeypatch.chdir(tmp_path)
    Path("history.jsonl").write_text("".join(f"{event}\n" for event in events), encoding="utf-8")
    code, lines = logproof("check", "history.jsonl")
    assert (code, len(events)) == (1, 4)
    assert "\n".join(f"    {line}".rstrip() for line in lines) in text


def test_links_and_paths_lead_somewhere():
    root, wrong = DOCS.parent, []
    for page in (root / "README.md", root / "CHANGELOG.md", *DOCS.rglob("*.md")):
        text = re.sub(r"(?s)```.*?```", "", page.read_text(encoding="utf-8"))
        places = [page.parent / link for link in re.findall(r"\]\((?!\w+:)([^)#]+)[^)]*\)", text)]
        paths = re.findall(r"`((?:checkers|docs|logproof|model|reports|specs|systems|tests|tools)/[a-z_/.-]*)`", text)
        wrong += [f"{page.name}: {place}" for place in (*places, *map(root.joinpath, paths)) if not place.exists()]
    assert wrong == []


def test_the_index_names_every_page():
    index = (DOCS / "README.md").read_text(encoding="utf-8")
    pages = [page.relative_to(DOCS) for page in DOCS.rglob("*.md") if page.parent.name not in {"findings", "learn"}]
    assert [str(page) for page in pages if f"({page})" not in index] == ["README.md"]


def test_the_example_of_the_simulator_passes_and_needs_its_acks(tmp_path):
    scripted, loss, by_hand, transactions, drawn, example = re.findall(
        r"```python\n(.*?)```", (DOCS / "guides/simulator.md").read_text(encoding="utf-8"), re.DOTALL
    )
    for name, text in {"loss": loss, "by_hand": by_hand, "transactions": transactions, "drawn": drawn}.items():
        (tmp_path / f"{name}.py").write_text(text, encoding="utf-8")
        (test,) = (value for key, value in runpy.run_path(str(tmp_path / f"{name}.py")).items() if key[:5] == "test_")
        test()
    path, name = tmp_path / "example.py", "test_no_acknowledged_record_is_lost"
    path.write_text(scripted, encoding="utf-8")
    runpy.run_path(str(path))["test_an_outdated_member_cannot_commit"]()
    path.write_text(example, encoding="utf-8")
    runpy.run_path(str(path))[name]()
    path.write_text(example.replace("brokers=3", "acks=1"), encoding="utf-8")
    with pytest.raises(AssertionError):
        runpy.run_path(str(path))[name]()


def test_the_manual_of_the_simulator_names_every_action():
    text = (DOCS / "guides/simulator.md").read_text(encoding="utf-8")
    public = (getattr(simulator, name) for name in simulator.__all__)
    kinds = [it for it in public if isinstance(it, type) and simulator.Action in it.__bases__]
    assert len(kinds) > 20
    assert [kind.__name__ for kind in kinds if not re.search(rf"`{kind.__name__}[`(]", text)] == []


def test_links_to_sections_lead_to_headings():
    wrong = []
    for page in (DOCS.parent / "README.md", DOCS.parent / "CHANGELOG.md", *DOCS.rglob("*.md")):
        for name, anchor in re.findall(r"\]\(([\w./-]*)#([^)]+)\)", page.read_text(encoding="utf-8")):
            text = (page.parent / name if name else page).read_text(encoding="utf-8")
            headings = re.findall(r"^#+ (.*)", text, re.MULTILINE)
            if f'<a id="{anchor}">' not in text and anchor not in {
                re.sub(r"[^\w -]", "", it).lower().replace(" ", "-") for it in headings
            }:
                wrong.append(f"{page.name}: {name}#{anchor}")
    assert wrong == []


def test_the_example_of_the_history_format_holds(tmp_path):
    (example,) = re.findall(
        r"(?s)```json\n(.*?)```", (DOCS / "reference/history-format.md").read_text(encoding="utf-8")
    )
    (tmp_path / "history.jsonl").write_text(example, encoding="utf-8")
    code, lines = logproof("check", tmp_path / "history.jsonl")
    assert (code, any("billing" in line for line in lines)) == (0, True)


def test_the_reading_path_names_files_that_exist():
    text = (DOCS / "internals/architecture.md").read_text(encoding="utf-8")
    section = text.partition("## The reading path")[2].partition("\n## ")[0]
    rows = [re.findall(r"`(.*?)`", row) for row in section.splitlines() if "`" in row]
    files = [DOCS.parent / folder / name for folder, *names in rows for name in names]
    assert f"These {len(files)} files" in section
    assert [file for file in files if not file.is_file()] == []
