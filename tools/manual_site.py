"""Hooks of MkDocs. The manual links to a few files outside of `docs/`, such as the changelog; the site gets copies.

The menu follows the sections of `docs/README.md`. It lists the findings by their system, and each opens with its harm.
"""

from __future__ import annotations

import os
import re
from html import escape
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files
from mkdocs.structure.pages import Page
from reference_pages import with_details

from logproof.specs.catalogue.findings import FINDINGS, KAFKA, PAGES, BugReport

ROOT = Path(__file__).resolve().parents[1]
DOCS = ROOT / "docs"
LINKED_PATH = re.compile(r"(?<=\]\()[\w./-]+\.\w+(?=[)#])")
Menu = list[str | dict[str, list[str]]]


def place_in_site(path: Path) -> Path:
    return path.relative_to(DOCS) if path.is_relative_to(DOCS) else "repository" / path.relative_to(ROOT)


def on_files(files: Files, config: MkDocsConfig) -> Files:
    """Add the linked files that exist. MkDocs reports the links to the others."""
    linked = set[Path]()
    for page in DOCS.rglob("*.md"):
        linked.update((page.parent / path).resolve() for path in LINKED_PATH.findall(page.read_text(encoding="utf-8")))
    for path in sorted(linked):
        if path.is_file() and not path.is_relative_to(DOCS):
            files.append(File.generated(config, place_in_site(path).as_posix(), abs_src_path=str(path)))
    return files


def page_of(finding: BugReport) -> str:
    return finding.link.partition("#")[0]


def findings_by_system() -> Menu:
    """Each system has its own section, so that a bug of another broker is not taken for Kafka's."""
    systems = sorted({finding.system for finding in FINDINGS}, key=lambda system: (system != KAFKA, system.casefold()))
    menu: Menu = []
    for system in systems:
        pages = dict.fromkeys(f"findings/{page_of(finding)}" for finding in FINDINGS if finding.system == system)
        menu.append({system: list(pages)})
    return menu


def menu_of(section: str) -> Menu:
    """The pages to which a section of the index links, in its order. After guides, reference pages get a submenu."""
    paths = dict.fromkeys((DOCS / path).resolve() for path in LINKED_PATH.findall(section))
    pages = [place_in_site(path).as_posix() for path in paths]
    guides = [page for page in pages if page.startswith("guides/")]
    if guides:
        return [*guides, {"Reference": [page for page in pages if page not in guides]}]
    return [*pages, *findings_by_system()] if "findings/README.md" in pages else [*pages]


def on_config(config: MkDocsConfig) -> MkDocsConfig:
    """Give the menu an entry for each section of the index."""
    _, *sections = (DOCS / "README.md").read_text(encoding="utf-8").split("\n## ")
    config.nav = ["README.md", *({section.splitlines()[0]: menu_of(section)} for section in sections)]
    return config


def summary_of(finding: BugReport) -> str:
    harm = "**Records are lost.**" if finding.loses_records else "No record is lost."
    facts = {
        "It affects": finding.affected,
        "It needs": finding.needs,
        "It breaks": finding.breaks,
        "Remedy": finding.advice,
    }
    lines = (f"- **{label}:** {escape(text, quote=False)}".replace("_", r"\_") for label, text in facts.items())
    return "\n".join((harm, "", *lines))


def with_summaries(markdown: str, source: Path) -> str:
    """A page of findings, with the summary of each one below its title."""
    for finding in FINDINGS:
        if PAGES.resolve() / page_of(finding) == source:
            title_start = markdown.find("#", max(markdown.find(f'id="{finding.name}"'), 0))
            title_end = markdown.index("\n", title_start)
            markdown = f"{markdown[:title_end]}\n\n{summary_of(finding)}{markdown[title_end:]}"
    return markdown


def on_page_markdown(markdown: str, page: Page, **_others: object) -> str:
    """Add what is generated, and let each link lead to its file's place in the site."""
    source = Path(page.file.abs_src_path or "").resolve()

    def move(link: re.Match[str]) -> str:
        target = (source.parent / link[0]).resolve()
        return os.path.relpath(place_in_site(target), place_in_site(source).parent)

    return with_summaries(LINKED_PATH.sub(move, with_details(markdown, source)), source)
