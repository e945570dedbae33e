"""A Dask cluster for tests and benchmarks."""

import pytest


def local_cluster(workers):
    """It listens only on free ports of the loopback. Even without a dashboard, Dask's default would be port 8787."""
    return pytest.importorskip("distributed").LocalCluster(
        n_workers=workers,
        threads_per_worker=1,
        host="127.0.0.1",
        scheduler_port=0,
        scheduler_kwargs={"dashboard": False, "dashboard_address": "127.0.0.1:0"},
    )
