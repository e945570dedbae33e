"""`logproof gallery`: lists the committed counterexamples, or writes a page for each."""

from __future__ import annotations

from argparse import ArgumentParser, Namespace
from pathlib import Path

from logproof.checkers.counterexample.file_format import load
from logproof.checkers.counterexample.replay import Replayed, replay
from logproof.checkers.files.atomic_write import refuse_unwritable, write_atomically
from logproof.checkers.quantity import quantity
from logproof.reports.gallery import FOLDER
from logproof.specs.catalogue import find_spec
from logproof.specs.language.instance import variants


def add(parser: ArgumentParser) -> None:
    parser.add_argument(
        "--long", action="store_true", help="also say what each version does wrong, and in how many steps"
    )
    parser.add_argument("--html", type=Path, metavar="DIRECTORY", help="write a page for each, and an index")


def describe(name: str) -> str:
    """A counterexample in two lines."""
    found = load(FOLDER / f"{name}.json")
    version = " ".join(variants(find_spec(found.subject))[found.variant].doc.split())
    return f"{name}: {quantity(found.depth, 'step')}{'' if found.loop is None else ', and a loop'}\n    {version}"


def run(arguments: Namespace) -> int:
    names = sorted(path.stem for path in FOLDER.glob("*.json"))
    if arguments.html is None:
        print("\n".join(map(describe, names) if arguments.long else names))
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
