"""`logproof gallery`: lists the committed counterexamples, or writes a page for each."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from pathlib import Path

from logproof.checkers.counterexample.file_format import load
from logproof.checkers.counterexample.replay import Replayed, replay
from logproof.checkers.files.atomic_write import refuse_unwritable, write_atomically
from logproof.checkers.quantity import quantity
from logproof.reports.gallery import FOLDER

EXAMPLES = """\
examples:
  logproof gallery                       the names, for `logproof replay NAME`
  logproof gallery --html pages          a page for each, and pages/index.html
"""


def add(parser: ArgumentParser) -> None:
    """Declare the arguments."""
    parser.epilog = EXAMPLES
    parser.add_argument("--html", type=Path, metavar="FOLDER", help="write a page for each, and an index")


def run(arguments: Namespace) -> int:
    """List the counterexamples, or write their pages."""
    names = sorted(path.stem for path in FOLDER.glob("*.json"))
    if arguments.html is None:
        print("\n".join(names))
        return 0
    from logproof.reports.pages.counterexample import counterexample_page, index_page  # noqa: PLC0415 - few need pages

    arguments.html.mkdir(parents=True, exist_ok=True)
    refuse_unwritable(arguments.html / "index.html")
    entries = []
    for name in names:
        found = replay(load(FOLDER / f"{name}.json"))
        assert isinstance(found, Replayed), f"{name}: {found}"
        page = counterexample_page(found.instance, found.violated, f"logproof replay {name}")
        write_atomically(arguments.html / f"{name}.html", page.encode())
        entries.append((name, found.instance, found.violated))
    write_atomically(arguments.html / "index.html", index_page(entries).encode())
    print(f"wrote {quantity(len(names), 'page')} and {arguments.html / 'index.html'}")
    return 0
