"""All subjects that `logproof verify` searches with seeds, by the names that commands and saved runs use."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from logproof.checkers.reference.fuzzers import FUZZERS
from logproof.checkers.reference.scenes import catalogue as scenes
from logproof.checkers.search.table import Entry, by_name
from logproof.checkers.verify import clients, partitioning, storage
from logproof.checkers.verify.theory import queues

SEEDED_TRIALS: Final = (
    *clients.SEEDED_TRIALS,
    *partitioning.SEEDED_TRIALS,
    *queues.SEEDED_TRIALS,
    *storage.SEEDED_TRIALS,
)
SUBJECTS: Final[Mapping[str, Entry]] = by_name(
    (*FUZZERS.values(), scenes.SUBJECT, *(trial.entry for trial in SEEDED_TRIALS))
)
