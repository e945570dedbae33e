"""The texts of the README and the manual, with the parts that only the site's build generates."""

from tests.tree import ROOT
from tools.reference_pages import REFERENCE, with_details


def texts_with_commands():
    """The other generated details are left out: they show no command, and would import all specs at collection."""
    for page in ROOT / "README.md", *(ROOT / "docs").rglob("*.md"):
        text = page.read_text(encoding="utf-8")
        yield with_details(text, page) if page in (REFERENCE / "api.md", REFERENCE / "commands.md") else text
