"""Names the guards, effects and conditions of the main specs that nothing needs. All specs take half an hour.

python -m tools.unneeded                  all main specs
python -m tools.unneeded partition_log    some of them
"""

from argparse import ArgumentParser, RawDescriptionHelpFormatter
from collections.abc import Iterator

from tools.derived.claims import claims_by_name
from tools.unneeded.conditions import unnoticed_conditions
from tools.unneeded.guards import PROOFS, is_needed, own_parts_of


def report_on(spec: str) -> Iterator[str]:
    parts = own_parts_of(spec)
    yield f"{spec} has {len(parts)} guards and effects of its own. No proof, control or recorded run needs these:"
    yield from (f"  {part}" for part in parts if not is_needed(part))
    yield "Without any one of these conditions, its property claims as much:"
    yield from (f"  {name}: {text}" for name, text in unnoticed_conditions(claims_by_name()[spec]))


if __name__ == "__main__":
    parser = ArgumentParser(description=__doc__, formatter_class=RawDescriptionHelpFormatter)
    parser.add_argument("specs", nargs="*", choices=list(PROOFS), metavar="SPEC")
    for name in parser.parse_args().specs or PROOFS:
        for line in report_on(name):
            print(line, flush=True)
