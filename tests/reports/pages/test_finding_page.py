"""The page of each finding has the steps of the spec and what the clients of a real cluster saw."""

from __future__ import annotations

from pathlib import Path

import pytest

from logproof.specs.catalogue.findings import FINDINGS
from logproof.systems.reproductions.assignors.stories import STORIES as OF_ASSIGNORS
from tests.command_line import logproof
from tests.reports.pages.parsed_page import Page

WITHOUT_SPEC = {finding.name for finding in FINDINGS if finding.spec is None}
WITHOUT_RECORDING = {
    "aiokafka-cancelled-rejoin",
    "aiokafka-unfenced-commit",
    "bytewax-refused-records",
    "faust-refused-records",
    "librdkafka-implicit-ack",
    "librdkafka-reused-sequence",
    *OF_ASSIGNORS,
}
WITHOUT_RECORDING -= {"endless-rebalance", "former-owner", "shrunken-topic"}


@pytest.mark.parametrize("name", [finding.name for finding in FINDINGS])
@pytest.mark.one_by_default("outdated")
def test_a_finding_has_a_page(name: str, tmp_path: Path) -> None:
    file = tmp_path / "page.html"
    assert logproof("findings", name, "--html", file)[0] == 0
    page = Page(file.read_text(encoding="utf-8"))
    headings = {text for tag, text in page.texts if tag == "h2"}
    assert headings == {
        *(() if name in WITHOUT_RECORDING else ("On the unmodified system",)),
        *(() if name in WITHOUT_SPEC else ("In the spec, with Kafka's rule",)),
    }
    assert name in WITHOUT_RECORDING or any(attributes.get("class") == "wrong" for _, attributes in page.elements)
    assert {text for tag, text in page.texts if tag == "h3"} >= {"Cause", "Proposed change"}
    assert not any(".md" in attributes.get("href", "") for _, attributes in page.elements)
