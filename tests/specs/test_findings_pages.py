"""A page is the source of its finding: what is wrong with one is named, and the index of the pages is current."""

from __future__ import annotations

import re

import pytest

from logproof.specs.findings import FINDINGS, PAGES, read_page

PAGE = (PAGES / "overlooked-truncation.md").read_text(encoding="utf-8")


def test_a_page_has_a_header_and_sections():
    finding = read_page(PAGES / "overlooked-truncation.md")
    assert (finding.versions, finding.settings) == (("4.4.0",), {"unclean.leader.election.enable": "true"})
    assert finding.spec == ("position_validation", "only_end_offset_compared")
    assert finding.sections["Cause"].startswith("The consumer asks the leader")


@pytest.mark.parametrize(
    ("old", "new", "complaint"),
    [
        ("```toml", "```", "must begin with '# TITLE'"),
        ("clients =", "client =", "unexpected keyword argument 'client'"),
        ('system = "Apache Kafka"', "system = Apache Kafka", "Invalid value"),
        ("## Cause", "## Reason", "lacks the section '## Cause'"),
        ("no public report found", "new", "novelty is 'new'"),
    ],
)
def test_what_is_wrong_with_a_page_is_named(tmp_path, old, new, complaint):
    (tmp_path / "bug.md").write_text(PAGE.replace(old, new), encoding="utf-8")
    with pytest.raises(ValueError, match=f"^bug.md: .*{complaint}"):
        read_page(tmp_path / "bug.md")


def test_a_page_names_its_command_and_links_only_to_pages():
    names = {finding.name for finding in FINDINGS}
    for finding in FINDINGS:
        text = (PAGES / f"{finding.name}.md").read_text(encoding="utf-8")
        assert f"# logproof findings {finding.name} --reproduce\n" in text
        assert "**Expected:**" in finding.sections["Steps"]
        assert set(re.findall(r"\]\(([^:]+?)\.md\)", text)) <= names


def test_the_index_is_made_from_the_headers(request):
    rows = [
        f"| [{one.name}]({one.name}.md): {one.title} | {'yes' if one.loses_records else 'no'} | {one.affected} "
        f"| {one.advice} | {one.novelty} |\n".replace("__", r"\_\_")
        for one in FINDINGS
    ]
    text = (PAGES / "README.md").read_text(encoding="utf-8")
    current = re.sub(r"(^\| \[.*\n)+", lambda _: "".join(rows), text, flags=re.MULTILINE)
    if request.config.getoption("--rewrite-scenarios"):
        (PAGES / "README.md").write_text(current, encoding="utf-8")
    assert "".join(rows) in text, "run this test with --rewrite-scenarios"


def test_the_headline_of_the_readme_counts_the_pages():
    text = " ".join((PAGES.parents[1] / "README.md").read_text(encoding="utf-8").split())
    new = [one for one in FINDINGS if one.novelty == "no public report found"]
    in_kafka = [sum(one.system == "Apache Kafka" for one in some) for some in (new, FINDINGS)]
    assert f"found {len(FINDINGS)} bugs, and for {len(new)} of them no public report was found" in text
    assert "Of the {1} in Apache Kafka, {0} have none".format(*in_kafka) in text
    assert f"The other {len(FINDINGS) - in_kafka[1]} are in" in text
