"""Stores the bounds, fields and parameters of the included specs for a release. Run it once the version is set.

Later releases compare their specs with this file, and so open the counterexamples and traces that this one has saved.
"""

import sys

from logproof.checkers.counterexample.spec_schema import Schema, as_text, file_of, schema_of
from logproof.checkers.reference.saved_evidence import SUBJECTS
from logproof.specs.catalogue import all_specs
from logproof.version import __version__


def current_schemas() -> dict[str, Schema]:
    """Of the included specs, and of the others that saved runs name."""
    specs = (*(subject.spec for subject in SUBJECTS.values()), *all_specs())
    return {spec.name: schema_of(spec) for spec in specs}


def record(version: str) -> str | None:
    """Write the file of a version, or say why not."""
    major, minor, *rest = version.split(".")
    if not all(map(str.isdigit, rest)):
        return f"{version} is no release: set the version in logproof/version.py first, as in {major}.{minor}.0"
    file = file_of((int(major), int(minor)))
    text = as_text(current_schemas())
    if file.exists() and file.read_text(encoding="utf-8") != text:
        return f"{file} has other specs, and stored files name only {major}.{minor}: raise the second number"
    file.write_text(text, encoding="utf-8")
    return None


if __name__ == "__main__":
    sys.exit(record(__version__) if len(sys.argv) == 1 else __doc__)
