"""A page is the source of its finding: what is wrong with one is named, and the index of the pages is current."""

from __future__ import annotations

import re
from itertools import groupby

import pytest

from logproof.specs.catalogue.findings import FINDINGS, PAGES, read_page

BUGS = [finding for finding in FINDINGS if finding.is_bug]
PAGE = (PAGES / "overlooked-truncation.md").read_text(encoding="utf-8")


def test_a_page_has_a_header_and_sections():
    (finding,) = read_page(PAGES / "overlooked-truncation.md")
    assert (finding.versions, finding.settings) == (("4.4.0",), {"unclean.leader.election.enable": "true"})
    assert finding.spec == ("position_validation", "only_end_offset_compared")
    assert finding.sections["Cause"].startswith("The consumer asks the leader")


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("```toml", "```", "must begin with '# TITLE'"),
        ("clients =", "client =", "unexpected keyword argument 'client'"),
        ('system = "Apache Kafka"', "system = Apache Kafka", "Invalid value"),
        ("## Cause", "## Reason", "lacks the section '## Cause'"),
        ("no public report found", "new", "novelty is 'new'"),
        ("promised_in =", "# promised_in =", "needs either promise and promised_in, or no_promise"),
        ("novelty =", 'no_promise = "none"\nnovelty =', "needs either promise"),
    ],
)
def test_what_is_wrong_with_a_page_is_named(tmp_path, old, new, message):
    (tmp_path / "bug.md").write_text(PAGE.replace(old, new), encoding="utf-8")
    with pytest.raises(ValueError, match=f"^bug.md: .*{message}"):
        read_page(tmp_path / "bug.md")


def test_a_page_about_one_system_has_several_findings():
    findings = {finding.name: finding for finding in read_page(PAGES / "tansu.md")}
    late = findings["tansu-late-write"]
    assert (late.link, late.violates) == ("tansu.md#tansu-late-write", "late_write_accepted")
    assert late.sections["Steps"].startswith("1. A producer writes")
    assert list(late.sections)[-1] == "What is known"


def test_a_page_names_its_command_and_links_only_to_pages():
    names = {finding.name for finding in FINDINGS}
    for finding in FINDINGS:
        text = (PAGES / finding.link.partition("#")[0]).read_text(encoding="utf-8")
        assert f"# logproof findings {finding.name} --reproduce\n" in text
        assert "**Expected:**" in finding.sections["Steps"]
        assert set(re.findall(r"\]\(([\w-]+)\.md\)", text)) <= names


def table_of_counts():
    yield "| system | bugs | that lose records | with no public report found | only expectations |"
    yield "|---|---|---|---|---|"
    for system, group in groupby(FINDINGS, lambda finding: finding.system):
        findings = list(group)
        bugs = [finding for finding in findings if finding.is_bug]
        losing = sum(bug.loses_records for bug in bugs)
        new = sum(bug.novelty == "no public report found" for bug in bugs)
        yield f"| {system} | {len(bugs)} | {losing} | {new} | {len(findings) - len(bugs)} |"


def table_of(findings):
    yield "| finding | system | loses records | how new |"
    yield "|---|---|---|---|"
    for one in sorted(findings, key=lambda finding: not finding.loses_records):
        title = f"[{one.name}]({one.link}): {one.title}"
        cells = title, one.system, "yes" if one.loses_records else "no", one.novelty
        yield f"| {' | '.join(cells)} |".replace("__", r"\_\_")


@pytest.mark.derived
def test_the_index_is_made_from_the_headers(request):
    tables = {
        "Counts": table_of_counts(),
        "Bugs": table_of(BUGS),
        "Expectations": table_of(finding for finding in FINDINGS if not finding.is_bug),
    }
    text = (PAGES / "README.md").read_text(encoding="utf-8")
    current = text.partition("\n## Counts\n")[0]
    for heading, rows in tables.items():
        current += "\n".join(["", f"## {heading}", "", *rows, ""])
    if request.config.getoption("--rewrite-scenarios"):
        (PAGES / "README.md").write_text(current, encoding="utf-8")
    else:
        assert current == text, "run this test with --rewrite-scenarios"


def test_the_readme_names_only_bugs_that_lose_records():
    named = set(
        re.findall(r"docs/findings/([a-z-]+)\.md", (PAGES.parents[1] / "README.md").read_text(encoding="utf-8"))
    )
    assert named
    assert named <= {bug.name for bug in BUGS if bug.loses_records}
