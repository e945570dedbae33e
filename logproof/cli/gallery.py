"""`logproof gallery`: lists the included counterexamples, or writes a page for each."""

from argparse import ArgumentParser, Namespace
from pathlib import Path

from logproof.checkers.host.files.outputs import PAGE, check_output, write_output
from logproof.checkers.results.quantity import quantity
from logproof.cli.options import add_verbose
from logproof.cli.report import Report, emit, text_aside
from logproof.reports.gallery import FOLDER, path_of
from logproof.specs.catalogue import find_spec
from logproof.specs.language.instance import variants
lazy from logproof.checkers.counterexample.file_format import load
lazy from logproof.reports.gallery.variants import current_names, entry_of, expected_by_name, searched_file
lazy from logproof.reports.pages.counterexample import counterexample_page, index_page


def add(parser: ArgumentParser) -> None:
    add_verbose(parser, "also say what each bug is, and in how many steps it shows")
    parser.add_argument("--html", type=Path, metavar="DIRECTORY", help="write an HTML page for each, and an index")


def describe(name: str) -> dict[str, object]:
    expected = expected_by_name(name)
    assert expected is not None
    counterexample = load(path if (path := path_of(expected)).exists() else searched_file(expected))
    variant = variants(find_spec(counterexample.subject))[counterexample.variant]
    bug = " ".join(variant.doc.split())
    length = f"{quantity(counterexample.depth, 'step')}{'' if counterexample.loop is None else ', and a loop'}"
    return {
        "name": name,
        "spec": counterexample.subject,
        "property": counterexample.broken,
        "length": length,
        "bug": bug,
    }


def run(arguments: Namespace) -> int:
    if arguments.html is not None:
        with text_aside(arguments):
            write_pages(arguments.html, current_names())
    report = Report(
        lines=lambda: lines(is_verbose=arguments.verbose) if arguments.html is None else (),
        json=lambda: list(map(describe, current_names())),
    )
    return emit(report, arguments)


def lines(*, is_verbose: bool) -> list[str]:
    """The short list is that of the files, so that it loads no spec."""
    if is_verbose:
        return ["{name}: {length}\n    {bug}".format_map(describe(name)) for name in current_names()]
    return sorted(path.stem for path in FOLDER.glob("*.json"))


def write_pages(folder: Path, names: list[str]) -> None:

    folder.mkdir(parents=True, exist_ok=True)
    for name in (*names, "index"):
        check_output(folder / f"{name}.html", PAGE)
    entries = []
    for name in names:
        replayed = entry_of(name)
        page = counterexample_page(replayed.instance, replayed.violated, f"logproof replay {name}")
        write_output(folder / f"{name}.html", PAGE, page.encode())
        entries.append((name, replayed.instance, replayed.violated))
    write_output(folder / "index.html", PAGE, index_page(entries).encode())
    print(f"wrote {quantity(len(names), 'page')} and {folder / 'index.html'}")
