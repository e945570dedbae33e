"""The sizes for which the specs that follow a run are compiled. The simulator keeps its runs within them."""

from typing import Final

NODES: Final = 5
"""How many nodes a quorum may have."""
FETCH_SIZE: Final = 8
"""How many entries a fetch response may have."""
RECORDS: Final = 512
"""The initial capacity of the spec of a partition, in batches and in changes of the partition."""
