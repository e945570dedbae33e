"""Writes the files that are derived from the code, as far as they are out of date.

Only the claims must follow each change. All other kinds are refreshed for a release, on an idle machine.

python tools/regenerate.py claims                    what the proofs claim
python tools/regenerate.py                           all that is out of date; this also checks the budgets
python tools/regenerate.py --check                   only name it, and exit with 1 if there is any
python tools/regenerate.py hints --only end_to_end   one part, even if it is up to date
"""

from __future__ import annotations

import sys
from argparse import ArgumentParser, Namespace, RawDescriptionHelpFormatter
from collections.abc import Sequence
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[1]))  # for `tools` and `tests`

from tools.derived import DerivedFiles, by_tests, claims, costs, cover, gallery, goals, hints, rules


def derived_files(*, allows_weaker: bool) -> dict[str, DerivedFiles]:
    """The kinds, in the order in which they are written. The last two are measured, and need all others."""
    return {
        "claims": claims.claims(allows_weaker=allows_weaker),
        "hints": hints.HINTS,
        "gallery": gallery.GALLERY,
        "cover": cover.COVER_OF_SCENES,
        "rules": rules.USUAL_RULES,
        "goals": goals.REACHED_GOALS,
        "pages": by_tests.PAGES,
        "costs": costs.COSTS_OF_CHECKS,
        "times": by_tests.TIMES_OF_TESTS,
    }


def parse(arguments: Sequence[str]) -> Namespace:
    kinds = derived_files(allows_weaker=False)
    parser = ArgumentParser(description=__doc__, formatter_class=RawDescriptionHelpFormatter)
    parser.add_argument("kinds", nargs="*", metavar="KIND", help=f"{', '.join(kinds)} (default: all)")
    selection = parser.add_mutually_exclusive_group()
    selection.add_argument("--check", action="store_true", help="write nothing, and name what is out of date")
    selection.add_argument("--all", action="store_true", help="write each part, even if it is up to date")
    selection.add_argument("--only", nargs="+", metavar="PART", help="write these parts of one kind")
    parser.add_argument("--allow-weaker", action="store_true", help="store the claims of a spec even if some are lost")
    options = parser.parse_args(arguments)
    for kind in options.kinds:
        if kind not in kinds:
            parser.error(f"{kind!r} is no kind of derived files; choose from {', '.join(kinds)}")
    if options.only and len(options.kinds) != 1:
        parser.error("--only needs one KIND before it, as in: hints --only end_to_end")
    if options.only:
        parts = list(kinds[options.kinds[0]].parts())
        for part in set(options.only).difference(parts):
            parser.error(f"{part!r} is no part of {options.kinds[0]}; its parts are like {', '.join(parts[:3])}")
    return options


def regenerate(kind: str, files: DerivedFiles, options: Namespace) -> bool:
    """Check or write one kind, and say so. Returns whether it is up to date afterwards."""
    parts = options.only or list(files.parts() if options.all else files.find_outdated())
    if not parts:
        print(f"{kind}: up to date", flush=True)
        return True
    print(f"{kind}: {'out of date' if options.check else 'writing'}", *parts, sep="\n  ", flush=True)
    if options.check:
        return False
    is_complete = True
    for problem in files.write(parts):
        print(f"{kind}: {problem}", flush=True)
        is_complete = False
    return is_complete


def main(arguments: Sequence[str] = ()) -> int:
    """Returns 1 if something is out of date in the end."""
    options = parse(arguments)
    all_files = derived_files(allows_weaker=options.allow_weaker)
    selected = [kind for kind in all_files if not options.kinds or kind in options.kinds]
    outdated = [kind for kind in selected if not regenerate(kind, all_files[kind], options)]
    if outdated and options.check:
        print(f"Run: python tools/regenerate.py {' '.join(outdated)}")
    return 1 if outdated else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
