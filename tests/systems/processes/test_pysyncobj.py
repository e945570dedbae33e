"""The rig of the guide finds PySyncObj's lost write, without being told its steps."""

import pytest

from logproof.systems.processes.fixture import Processes

SEEDS = range(60)
"""The loss needs a race, so a seed need not show it each time."""


@pytest.mark.real
def test_some_seed_shows_a_record_that_is_replaced(tmp_path):
    pytest.importorskip("pysyncobj")
    from tests.systems.processes import pysyncobj_rig  # noqa: PLC0415 - it needs that package

    def try_seeds():
        for seed in SEEDS:
            processes = Processes(seed, tmp_path, "")
            try:
                pysyncobj_rig.test_no_write_is_lost(processes)
            finally:
                processes._close()

    with pytest.raises(AssertionError, match="rule: one_record_per_offset"):
        try_seeds()
