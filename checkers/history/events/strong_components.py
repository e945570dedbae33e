"""The strongly connected components of a directed graph."""

from __future__ import annotations

import numpy as np

from logproof.checkers.history.events.grouping import Ints


def strong_components(size: int, source: Ints, target: Ints) -> Ints:
    """The number of the strongly connected component of each of `size` nodes. The edges lead from source to target."""
    from scipy.sparse import coo_array  # noqa: PLC0415 - it takes longer to import than most histories to check
    from scipy.sparse.csgraph import connected_components  # noqa: PLC0415

    matrix = coo_array((np.ones(len(source), bool), (source, target)), shape=(size, size)).tocsr()
    _, component = connected_components(matrix, directed=True, connection="strong")
    return np.asarray(component, np.int64)
