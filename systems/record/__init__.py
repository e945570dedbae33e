"""`logproof record`, `recipes` and `systems`: records the history of a real system, or of the simulated cluster."""

from typing import Final

from logproof.systems.workload.recipes import COMMON

SIMULATION: Final = "cluster"
"""The name of the simulated reference cluster."""
_COMMON_SETTINGS: Final = {name: value for name, value in COMMON.items() if name != "idempotent"}
SOUND_WORKLOAD: Final = _COMMON_SETTINGS | {"fault_kinds": "kill"}
"""What the simulated cluster has where --set gives some settings of a workload, and not the others."""
