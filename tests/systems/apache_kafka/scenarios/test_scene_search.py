"""The search of the scenes tries each sequence once, says how far it has come, and goes on from its cache.

A function takes the place of the servers: each scene has three faults, of which each can follow the earlier ones.
"""

from itertools import islice

import pytest

from logproof.checkers.host.cache_key import CacheKey
from logproof.checkers.search.fault_sequences import ALL, Fault, Offer, Played, faults_of
from logproof.checkers.search.subject import Outcome
from logproof.checkers.simulator.scripted.not_on_kafka import NotOnKafka
from logproof.systems.apache_kafka import parts
from logproof.systems.apache_kafka.classes.build import KafkaBuild
from logproof.systems.apache_kafka.clients.producers import ONCE
from logproof.systems.apache_kafka.command import with_scenes
from logproof.systems.apache_kafka.report import KafkaVerdicts
from logproof.systems.apache_kafka.scenarios.scene_results import Cases, SceneResult, key_of_runs
from logproof.systems.apache_kafka.scenarios.scene_search import SceneSearch
from logproof.systems.apache_kafka.scenarios.scenes import SCENES
from logproof.systems.apache_kafka.search import Search
from logproof.systems.event_loop.world import NoVerdict

FAULTS = tuple(Fault("lose", f"message {number}", "") for number in range(3))
KEY = CacheKey({"jars": "old"})
COUNT = len(SCENES)


@pytest.fixture(autouse=True)
def _empty_cache(monkeypatch, tmp_path):
    monkeypatch.setenv("LOGPROOF_CACHE", str(tmp_path))


def faults_after(faults):
    return FAULTS[FAULTS.index(faults[-1]) + 1 :] if faults else FAULTS


def search_with(budgets, key=KEY, page=0, runs_max=None, errors=None):
    """Returns the search, and the runs that it has played. The pair of the first two faults does harm in one scene."""
    played = []

    def play(scene, faults):
        played.append((scene.name, faults))
        if errors and played[-1] in errors:
            raise errors[played[-1]]
        violations = [(ONCE.violated("twice"), "P08")] if played[-1] == ("election", FAULTS[:2]) else []
        cases = [Cases.of(ONCE, 2)]
        return SceneResult(faults_after(faults), cases, {"acks_all": False}, violations, ["the story"])

    search = Search(parts.SCENES, scenes=SceneSearch(play, key, budgets, page))
    search.run_seeds(search.scenes.report, islice(search.scenes.seeds(), runs_max), lambda: False)
    return search, played


def test_a_search_in_pieces_plays_each_run_once_and_has_the_result_of_a_whole_one():
    stopped, first = search_with((ALL, ALL), runs_max=7 * COUNT - 1)
    resumed, second = search_with((ALL, ALL))
    whole, all_runs = search_with((ALL, ALL), key=CacheKey({"jars": "new"}))
    assert first + second == all_runs
    assert len(set(all_runs)) == len(all_runs) == 7 * COUNT
    assert (resumed.totals, resumed.counts) == (whole.totals, whole.counts)
    assert resumed.totals.examined == {ONCE: 14 * COUNT}
    assert resumed.excused_runs() == {"acks_all": (0, 7 * COUNT)}
    singles = f"{COUNT} scenes under all {3 * COUNT} single faults"
    assert stopped.scenes.describe_progress() == f"only a sample: {singles}, and {3 * COUNT - 1} of {3 * COUNT} pairs"
    assert resumed.scenes.describe_progress() == f"{singles}, and all {3 * COUNT} pairs"


def test_the_seed_of_a_violation_gives_its_scene_and_its_faults_again():
    def play(faults, **_):
        return Played(Outcome(), [Offer(fault, fault) for fault in faults_after(faults)])

    search, _ = search_with((ALL, ALL))
    (fault,) = search.counts
    failure = search.shortest(fault)
    number, place = divmod(failure.seed, COUNT)
    assert (SCENES[place].name, faults_of(play, number)) == ("election", FAULTS[:2])
    assert (fault.finding, failure.violation.clause, failure.outcome.story()) == ("P08", ONCE.clause, ["the story"])


def test_the_verdict_names_a_sample_and_each_seed_takes_another_one():
    searches, runs = zip(*(search_with((1,), page=page) for page in range(3)), strict=True)
    assert list(map(len, runs)) == [2 * COUNT, COUNT, COUNT]
    verdicts = KafkaVerdicts(KafkaBuild("4.4.0", "4.4.0", ()), "", frozenset({"TXN-1"}), {}, [searches[0]])
    assert f"  only a sample: {COUNT} scenes under {COUNT} of {3 * COUNT} single faults" in verdicts.lines()
    assert verdicts.conclusion().endswith("The scenes have had only a sample of their faults.")


def test_a_run_without_a_verdict_is_reported_and_neither_kept_nor_the_end():
    errors = {("produce", FAULTS[:1]): NoVerdict("the JVM has ended"), ("election", ()): NotOnKafka("too old")}
    search, _ = search_with((ALL,), errors=errors)
    assert search.scenes.problem == "1 run had none, such as the scene produce (lose message 0): the JVM has ended"
    assert "leaves out election: too old" in search.scenes.remarks()
    assert search.totals.runs == 4 * (COUNT - 1) - 1
    assert set(search_with((ALL,), errors=errors)[1]) == errors.keys()


def test_the_random_runs_of_servers_bring_a_sample_of_the_scenes():
    ids = frozenset({"LOG-1"})
    assert with_scenes([parts.SERVERS], "default", ids) == [parts.SERVERS, parts.SCENES_BESIDE_SERVERS]
    for named in [parts.SERVERS, parts.SCENES], [parts.CLIENTS]:
        assert with_scenes(named, "default", ids) == named


@pytest.mark.real
def test_a_changed_jar_of_the_same_name_has_another_key(tmp_path):
    jar = tmp_path / "fork.jar"
    fork = KafkaBuild(str(tmp_path), "4.4.0", (jar,))
    jar.write_bytes(b"old")
    before = key_of_runs(fork)
    jar.write_bytes(b"new")
    assert key_of_runs(fork).differences(before) == ["jars"]
