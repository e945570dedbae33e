"""Pages in headless Chromium, with real keys and clicks, on a desktop and on a phone, in both colour schemes."""

from __future__ import annotations

import json
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from logproof.checkers.verify.histories import FOLDER
from tests.checkers.history.histories import events
from tests.command_line import logproof
from tests.reports.example_timelines import HOSTILE

if TYPE_CHECKING:
    from playwright.sync_api import Browser, Page

pytestmark = pytest.mark.real
PROGRAMS = ("chromium", "chromium-browser", "google-chrome")
RECORDING = FOLDER / "apache_kafka_acks_1_leader_cut_off.jsonl.zst"
TIMEOUT_MS = 60_000
DESKTOP, PHONE = (1280, 900), (390, 844)
LABELS = (".ticks span", ".fault span", ".lane.ruler .track span", ".chart .name", ".height span", "dt", "dd")
"""Texts that must not overlap others of their kind."""
OVERLAPS = """selector => {
  const texts = [...document.querySelectorAll(selector)].map(each => {
    const range = document.createRange();
    range.selectNodeContents(each);
    const frame = each.getBoundingClientRect();
    const boxes = [...range.getClientRects()].filter(box => box.top < frame.bottom - 2 && box.width > 1);
    return [each.textContent, boxes];
  }).filter(([, boxes]) => boxes.length);
  const meet = (one, other) => Math.min(one.right, other.right) - Math.max(one.left, other.left) > 1
    && Math.min(one.bottom, other.bottom) - Math.max(one.top, other.top) > 3;
  return texts.flatMap(([text, boxes], at) => texts.slice(at + 1)
    .filter(([, others]) => boxes.some(box => others.some(other => meet(box, other))))
    .map(([other]) => `${text} / ${other}`));
}"""
"""Finds pairs of texts that are drawn over each other. Lines that their frame hides don't count."""


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    """A headless Chromium."""
    playwright = pytest.importorskip("playwright.sync_api", reason="needs the extra `browser`")
    program = next(filter(None, map(shutil.which, PROGRAMS)), None)
    assert program is not None, f"needs one of {', '.join(PROGRAMS)} on PATH"
    with playwright.sync_playwright() as engine:
        found = engine.chromium.launch(executable_path=program)
        yield found
        found.close()


@pytest.fixture(scope="module")
def recorded(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The page of a cluster that lost messages."""
    path = tmp_path_factory.mktemp("pages") / "recorded.html"
    assert logproof("check", RECORDING, "--html", path)[0] == 1
    return path


def show(
    browser: Browser, path: Path, size: tuple[int, int] = DESKTOP, scheme: Any = "light"
) -> tuple[Page, list[str]]:
    """Open a page. The list receives its errors and all that it asks for besides itself."""
    context = browser.new_context(viewport={"width": size[0], "height": size[1]}, color_scheme=scheme)
    page, problems = context.new_page(), list[str]()
    page.set_default_timeout(TIMEOUT_MS)
    page.on("console", lambda message: problems.append(message.text))
    page.on("pageerror", lambda error: problems.append(str(error)))
    page.on("dialog", lambda dialog: (problems.append(dialog.message), dialog.dismiss()))
    page.on("request", lambda request: problems.append(request.url) if request.url != path.as_uri() else None)
    page.goto(path.as_uri())
    return page, problems


def overlaps(page: Page) -> list[str]:
    """The texts that are drawn over each other."""
    return [pair for label in LABELS for pair in page.evaluate(OVERLAPS, label)]


@pytest.mark.parametrize("scheme", ["light", "dark"])
@pytest.mark.parametrize("size", [DESKTOP, PHONE], ids=["desktop", "phone"])
def test_nothing_overlaps_or_leaves_the_page(
    browser: Browser, recorded: Path, size: tuple[int, int], scheme: str
) -> None:
    page, problems = show(browser, recorded, size, scheme)
    assert page.evaluate("document.documentElement.scrollWidth") == size[0]
    assert overlaps(page) == []
    page.evaluate("document.querySelectorAll('details').forEach(each => { each.open = true; })")
    for button in page.get_by_title("Show everything (key 0)").all():
        button.click()
    assert overlaps(page) == []
    assert problems == []


def test_texts_over_each_other_would_be_seen(browser: Browser, recorded: Path) -> None:
    page, _ = show(browser, recorded)
    page.evaluate("document.querySelectorAll('.ticks span').forEach(each => { each.style.left = 0; })")
    assert "0 s / 20 s" in overlaps(page)


def test_an_operation_tells_its_details_on_a_click_and_by_keys(browser: Browser, recorded: Path) -> None:
    page, _ = show(browser, recorded)
    figure = page.locator("figure.operations").first
    details = figure.locator(".details")
    figure.locator(".zoom .operation.core").first.click()
    assert details.inner_text().splitlines()[:2] == [
        "send [send t0-2 1184 -> @639, send t0-1 1181 -> @708]",
        "process 2, send",
    ]
    page.keyboard.press("ArrowRight")
    after = details.inner_text()
    page.keyboard.press("ArrowLeft")
    assert details.inner_text().startswith("send [send t0-2 1184")
    assert after != details.inner_text()
    page.keyboard.press("ArrowDown")
    assert "process 1, send" in details.inner_text()


def test_lanes_and_charts_can_be_zoomed_by_keys_and_buttons(browser: Browser, recorded: Path) -> None:
    page, _ = show(browser, recorded)
    for figure, inner in (("figure.operations", ".lanes"), ("figure.run", ".axis")):
        view, wide = page.locator(f"{figure} .zoom").first, page.locator(f"{figure} {inner}").first
        widths = [wide.evaluate("each => each.offsetWidth")]
        view.locator("button").first.focus() if inner == ".lanes" else view.focus()
        for key in ("+", "+", "-", "0"):
            page.keyboard.press(key)
            widths.append(wide.evaluate("each => each.offsetWidth"))
        assert widths[0] < widths[1] < widths[2] > widths[3] > widths[4] == view.evaluate("each => each.clientWidth")
        page.locator(figure).first.get_by_label("Zoom in").click()
        assert wide.evaluate("each => each.offsetWidth") > widths[4]


def test_the_charts_tell_their_numbers_by_keys_and_by_pointing(browser: Browser, recorded: Path) -> None:
    page, _ = show(browser, recorded)
    view, details = page.locator("figure.run .zoom"), page.locator("figure.run .details")
    view.focus()
    page.keyboard.press("End")
    assert details.inner_text().startswith("from 102")
    page.keyboard.press("Home")
    lines = details.inner_text().splitlines()
    assert lines[:2] == ["from 0 s to 0.5 s", "acknowledged messages that are gone: 0"]
    assert [line.partition(":")[0] for line in lines[2:]] == ["poll", "send"]
    box = page.locator("figure.run .fault").first.bounding_box()
    assert box is not None
    page.mouse.move(box["x"] + box["width"] / 2, box["y"] + 40)
    assert int(details.inner_text().splitlines()[1].rpartition(" ")[2]) > 0


def test_a_script_in_a_history_does_not_run(browser: Browser, tmp_path: Path) -> None:
    script = "<script>alert(1)</script><img src=x onerror=alert(2)>"
    spoken: list[tuple[Any, ...]] = [("faults", "info", "fault", script)]
    for value in range(30):
        text = f"{script}{HOSTILE}{value}"
        spoken += [
            (script, kind, "send", [["send", script, [0, text] if kind == "ok" else text]]) for kind in ("invoke", "ok")
        ]
    spoken += [(script, "invoke", "poll", [["poll"]]), (script, "ok", "poll", [["poll", {script: [[0, text]]}]])]
    lines = [{**event, "time": number * 1_000_000} for number, event in enumerate(events(*spoken))]
    path = tmp_path / "history.jsonl"
    path.write_text("".join(f"{json.dumps(line)}\n" for line in lines), encoding="utf-8")
    assert logproof("check", path, "--html", tmp_path / "page.html")[0] == 1
    page, problems = show(browser, tmp_path / "page.html")
    page.locator("figure.operations .zoom .operation").first.click()
    assert "alert(1)" in page.locator("figure.operations .details").first.inner_text()
    page.locator("figure.run .zoom").focus()
    page.keyboard.press("ArrowRight")
    assert page.locator("img").count() == 0
    assert problems == []


def test_paper_has_what_is_folded_on_the_screen(browser: Browser, recorded: Path) -> None:
    page, _ = show(browser, recorded)
    page.emulate_media(media="print")
    page.evaluate("window.dispatchEvent(new Event('beforeprint'))")
    assert page.locator("details:not([open])").count() == 0
    assert not page.get_by_label("Zoom in").first.is_visible()
    assert overlaps(page) == []


@pytest.fixture(scope="module")
def steps(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The page of a counterexample with four nodes."""
    path = tmp_path_factory.mktemp("pages") / "steps.html"
    assert logproof("replay", "replication-kip_279-strong_isr", "--html", path)[0] == 1
    return path


def test_the_arrow_keys_go_from_step_to_step(browser: Browser, steps: Path) -> None:
    page, problems = show(browser, steps)
    state, current = page.locator(".state"), page.locator("figure.steps tr[aria-current]")
    assert not state.is_visible()
    page.locator(".space-time tbody tr").first.focus()  # elsewhere, the keys go through the story
    for _ in range(2):
        page.keyboard.press("ArrowDown")
    assert state.locator("h3").inner_text() == "The whole state after step 2"
    assert "leader_epoch=1" in state.locator("dd.changed").inner_text()
    page.keyboard.press("End")
    assert current.inner_text().startswith("10")
    page.keyboard.press("ArrowUp")
    assert current.inner_text().startswith("9")
    page.locator(".space-time tbody tr").nth(7).click()
    assert "log=[|0@e2]" in state.locator("dd.changed").inner_text()
    assert problems == []


@pytest.mark.parametrize("size", [DESKTOP, PHONE], ids=["desktop", "phone"])
@pytest.mark.parametrize("command", [("findings", "returning-leader"), ("replay", "replication-kip_279-strong_isr")])
def test_diagrams_fit_the_page(
    browser: Browser, tmp_path: Path, size: tuple[int, int], command: tuple[str, str]
) -> None:
    logproof(*command, "--html", tmp_path / "page.html")
    page, problems = show(browser, tmp_path / "page.html", size)
    assert page.evaluate("document.documentElement.scrollWidth") == size[0]
    assert page.evaluate(OVERLAPS, ".space-time .nodes span") == []
    page.keyboard.press("ArrowDown")
    assert page.evaluate("document.documentElement.scrollWidth") == size[0]
    assert problems == []


@pytest.fixture(scope="module")
def rebalance(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The page of a consumer group in which a member pauses."""
    path = tmp_path_factory.mktemp("pages") / "rebalance.html"
    assert logproof("simulate", "rebalance", "--recipe", "member-pauses", "--html", path)[0] == 0
    return path


@pytest.mark.parametrize("scheme", ["light", "dark"])
@pytest.mark.parametrize("size", [DESKTOP, PHONE], ids=["desktop", "phone"])
def test_a_rebalance_fits_the_page(browser: Browser, rebalance: Path, size: tuple[int, int], scheme: str) -> None:
    page, problems = show(browser, rebalance, size, scheme)
    assert page.evaluate("document.documentElement.scrollWidth") == size[0]
    assert overlaps(page) == []
    colours = page.evaluate(
        "[...document.querySelectorAll('.legend .read')].map(each => getComputedStyle(each).backgroundColor)"
    )
    assert len(set(colours)) == 3, "each consumer has a colour of its own"
    assert problems == []


def test_the_keys_go_through_what_happens_to_a_partition(browser: Browser, rebalance: Path) -> None:
    page, _ = show(browser, rebalance)
    figure = page.get_by_label("Who owns which partition, and when: cooperative")
    figure.locator(".lanes .idle").first.click()
    details = figure.locator(".details")
    assert details.inner_text().startswith("partition 1: consumer B owns it, but does not read it\nfrom 0.")
    page.keyboard.press("ArrowRight")
    assert "partition 4: consumer B" in details.inner_text()
    page.emulate_media(media="print")
    assert figure.locator(".lanes").evaluate("each => each.scrollWidth <= each.clientWidth")


@pytest.mark.parametrize("size", [DESKTOP, PHONE], ids=["desktop", "phone"])
def test_the_replicas_of_a_picture_stand_side_by_side(browser: Browser, steps: Path, size: tuple[int, int]) -> None:
    page, problems = show(browser, steps, size)
    boxes = [box.bounding_box() for box in page.locator(".picture .row").last.locator(".boxes svg").all()]
    assert len(boxes) == 3
    assert len({box["y"] for box in boxes}) == 1
    assert all(box["width"] >= 100 and box["x"] + box["width"] <= size[0] for box in boxes)
    assert page.evaluate(OVERLAPS, ".picture .node, .picture .tag, .picture .status, .picture .told span") == []
    assert problems == []
