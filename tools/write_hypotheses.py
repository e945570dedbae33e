"""Stores the hypotheses of the included proofs for every size: `python tools/write_hypotheses.py [PROOF ...]`.

Run it after a change of a spec or of its invariant. It searches only for the hypotheses that no longer suffice, and
prints the obligations that stay open. It does the same for the traces of the negative controls. It also stores
the unsat core of each query, for these proofs and for those of the assignors.
"""

from __future__ import annotations

import sys

from logproof.checkers.assignors.proofs.any_group import proofs as assignors
from logproof.checkers.prove.catalogue import find_proofs
from logproof.checkers.prove.included import ProtocolProof


def main(names: list[str]) -> int:
    is_complete = True
    for proof in find_proofs(names, deep=True):
        if isinstance(proof.run, ProtocolProof):
            unproved = [*proof.run.update_hypotheses(), *proof.run.update_traces()]
            if not unproved:
                proof.run.update_cores()
        elif proof.name in assignors.PLANS:
            unproved = [*assignors.update_cores(proof.name)]
        else:
            continue
        print(f"{proof.name}: {len(unproved)} open", *unproved, sep="\n", flush=True)
        is_complete = is_complete and not unproved
    return 0 if is_complete else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
