"""The formulas of queues agree with each other and with an independent simulator."""

from __future__ import annotations

import ciw
import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from scipy.stats import poisson
from scipy.stats import t as student

from logproof.model.theory.queueing import (
    UnstableQueue,
    customer_time,
    erlang_c,
    md1,
    mg1,
    mm1k,
    mmc,
    serve,
    tandem,
    time_percentile,
    time_spent,
)

TIMES = st.integers(0, 20)


@given(
    st.lists(st.tuples(TIMES, TIMES), min_size=1), st.integers(1, 4), st.none() | st.integers(1, 5), st.integers(0, 99)
)
@settings(max_examples=100, deadline=None)
def test_littles_law_is_exact_at_any_time(
    customers: list[tuple[int, int]], servers: int, room: int | None, end: int
) -> None:
    arrivals = [sum(gap for gap, _ in customers[: number + 1]) for number in range(len(customers))]
    visits = serve(arrivals, [service for _, service in customers], servers, room)
    assert customer_time(visits, end) == time_spent(visits, end)


def test_the_formulas_agree_where_they_overlap() -> None:
    queue = mmc(8, 10)
    assert (0.8, 0.4, 0.5, 3.2, 4) == pytest.approx(
        (queue.utilisation, queue.waiting_time, queue.time, queue.waiting, queue.customers)
    )
    assert queue.waiting_time == pytest.approx(mg1(8, 0.1, 0.1).waiting_time)
    assert queue.waiting_time == pytest.approx(2 * md1(8, 0.1).waiting_time)
    assert queue.waiting_time == pytest.approx(mm1k(8, 10, 500).waiting_time)
    assert (1 / 11, 10 / 11) == pytest.approx((mm1k(1, 1, 10).refused, mm1k(1, 1, 10).utilisation))
    assert mm1k(1000, 20, 10_000).refused == pytest.approx(0.98)  # 50 to the power of 10,000 is no float
    assert 0.5 == pytest.approx(mmc(1, 1, 2).utilisation)
    assert 1 / 3 == pytest.approx(mmc(1, 1, 2).waiting_time)
    assert [0.4, 1 / 12] == pytest.approx([queue.waiting_time for queue in tandem(8, [10, 14.6])], rel=0.01)
    assert 0.693 == pytest.approx(time_percentile(mmc(1, 2), 0.5), abs=0.001)


@pytest.mark.parametrize(
    ("arrival_rate", "servers", "advice"),
    [(10, 1, "stable below 10 arrivals, or with 2 servers"), (35, 3, "stable below 30 arrivals, or with 4 servers")],
)
def test_an_unstable_queue_is_refused_with_what_would_be_stable(arrival_rate: float, servers: int, advice: str) -> None:
    with pytest.raises(UnstableQueue, match=advice):
        mmc(arrival_rate, 10, servers)


def simulate(seed: int, servers: int, room: int | None, customers: int) -> list[ciw.data_record.DataRecord]:
    """The customers of M/M/c or M/M/c/K with a load of 0.6, by the simulator ciw."""
    network = ciw.create_network(
        arrival_distributions=[ciw.dists.Exponential(0.6 * servers)],
        service_distributions=[ciw.dists.Exponential(1.0)],
        number_of_servers=[servers],
        queue_capacities=[float("inf") if room is None else room - servers],
    )
    ciw.seed(seed)
    simulation = ciw.Simulation(network)
    simulation.simulate_until_max_customers(customers)
    return sorted(simulation.get_all_records(), key=lambda record: record.arrival_date)


@pytest.mark.parametrize(("servers", "room"), [(1, None), (3, None), (1, 2)])
def test_every_customer_waits_as_long_as_in_an_independent_simulator(servers: int, room: int | None) -> None:
    records = simulate(1, servers, room, 500)
    services = [record.service_time if record.record_type == "service" else 0 for record in records]
    visits = serve([record.arrival_date for record in records], services, servers, room)
    expected = [record.waiting_time for record in records if record.record_type == "service"]
    assert room is None or len(visits) < len(records)
    served = slice(400)  # later, customers that are still there have no record
    assert expected[served] == pytest.approx([visit.start - visit.arrival for visit in visits[served]], abs=1e-9)


@pytest.mark.deep
@pytest.mark.parametrize(("servers", "room"), [(1, None), (3, None), (1, 2)])
def test_formulas_lie_within_the_intervals_of_an_independent_simulator(servers: int, room: int | None) -> None:
    means = np.array(
        [
            np.mean([r.waiting_time for r in simulate(seed, servers, room, 6_000)[500:] if r.record_type == "service"])
            for seed in range(20)
        ]
    )
    formula = mmc(0.6 * servers, 1.0, servers) if room is None else mm1k(0.6, 1.0, room)
    half = student.ppf(0.9995, 19) * means.std(ddof=1) / 20**0.5
    assert 0 < half < formula.waiting_time / 5
    assert abs(means.mean() - formula.waiting_time) < half


@pytest.mark.parametrize(("offered", "servers"), [(0.5, 1), (90, 100), (200.5, 201), (1e4, 10_500), (1e7, 10_003_000)])
def test_erlang_c_agrees_with_the_poisson_distribution(offered: float, servers: int) -> None:
    waiting = poisson.pmf(servers, offered) * servers / (servers - offered)
    expected = waiting / (waiting + poisson.cdf(servers - 1, offered))
    assert erlang_c(offered, servers) == pytest.approx(expected, rel=1e-6)
