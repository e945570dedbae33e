"""Says in a sentence which checks `verify --quick` has left to the larger budget."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import Final

from logproof.checkers.results.quantity import quantity
from logproof.checkers.verify.check import GuaranteeCheck

CONTROLLED: Final = {"P": "proofs", "S": "runs", "M": "runs", "E": "searches", "H": "histories"}


def describe_left_out(checks: Sequence[GuaranteeCheck]) -> str:
    """Such as "the other faults of 46 scenes; further seeds; 3 searches; 12 controls of proofs, and 105 of runs"."""
    scenes = {check.scene for check in checks if check.scene is not None}
    others = [check for check in checks if check.scene is None and not check.is_control]
    kinds = Counter(check.evidence[0].kind if check.evidence else "seeds" for check in others)
    counts = {
        "the other faults of {}": (len(scenes), "scene", "scenes"),
        "further seeds in {}": (kinds["seeds"], "check", "checks"),
    }
    parts = [text.format(quantity(*count)) for text, count in counts.items() if count[0]]
    further = (
        (kinds["E"], "search", "searches"),
        (kinds["P"], "proof", "proofs"),
        (kinds["H"], "history", "histories"),
        (kinds["S"] + kinds["M"], "other test", "other tests"),
    )
    parts += (quantity(*count) for count in further if count[0])
    return "; ".join(filter(None, (*parts, describe_controls(checks))))


def describe_controls(checks: Sequence[GuaranteeCheck]) -> str:
    """The table counts evidence whose control has not run, so this names the columns that it concerns."""
    controls = (check for check in checks if check.is_control)
    counts = Counter(CONTROLLED[check.evidence[0].kind if check.evidence else "S"] for check in controls)
    parts = [f"{counts[kind]} for {kind}" for kind in dict.fromkeys(CONTROLLED.values()) if counts[kind]]
    return f"the controls that show that checks can fail ({', '.join(parts)})" if parts else ""
