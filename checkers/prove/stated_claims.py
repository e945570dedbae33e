"""Notices a change of what a proof about code claims. Such a proof states its claims in its own modules.

No solver can compare two versions of such a module. So each change but one of comments, docstrings and annotations
counts as a loss, until a person has stored the new version.
"""

import ast
import json
from collections.abc import Iterable
from pathlib import Path
from typing import Final

from logproof.checkers.compiler.specs.cache_key import describe_tree
from logproof.checkers.host.cache_key import digest_of
from logproof.checkers.host.cache_key.code import PACKAGE, files_of

CLAIMS: Final = Path(__file__).with_name("proofs") / "claims"
DIGESTS: Final = "modules.json"


def with_advice(loss: str) -> str:
    return f"{loss}; if that is intended, run `python tools/regenerate.py claims --allow-weaker`"


def digest_of_module(module: str) -> str:
    return digest_of([describe_tree(ast.parse(files_of(f"{PACKAGE}.{module}")[0].read_bytes()), set())])


def stored_digests() -> dict[str, str]:
    return dict(json.loads((CLAIMS / DIGESTS).read_bytes()))


def changed_claims(modules: Iterable[str]) -> list[str]:
    """A sentence for each of some modules, such as `checkers.prove.proofs.quorums`, that is not the stored one."""
    stored = stored_digests()
    changed = (module for module in modules if stored.get(module) != digest_of_module(module))
    return [f"{module.replace('.', '/')}.py has changed, so the proof may claim less than it did" for module in changed]
