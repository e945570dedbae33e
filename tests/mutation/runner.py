"""Runs the checks of `logproof verify` once as they are, and then with each mutant in a forked process."""

import gc
import json
import math
import os
import resource
import signal
from collections import Counter, defaultdict
from itertools import accumulate
from typing import NamedTuple

from tests.mutation.mutants import inject, restore
from tests.mutation.probes import Probes

CAUGHT, CRASH, TIME_OUT, SURVIVES, NOT_REACHED = "caught", "crash", "time-out", "survives", "not reached"
SLOWDOWN_MAX, SPARE_SECONDS = 3, 10
"""A task times out when it has taken so many times its usual CPU time, and so much more."""


class NoScore(Exception):
    """The checks fail without a mutant, or a mutant can't be planted."""


class Result(NamedTuple):
    """What has become of a mutant, and in which task."""

    verdict: str
    task: str = ""
    message: str = ""


def cpu_seconds():
    usage = resource.getrusage(resource.RUSAGE_SELF)
    return usage.ru_utime + usage.ru_stime


def failure_of(task):
    try:
        problem = task.run()
    except Exception as error:  # noqa: BLE001 - `verify` has no verdict then
        return Result(CRASH, task.name, repr(error))
    return Result(CAUGHT, task.name, str(problem).partition("\n")[0]) if problem else None


class MutationRunner:
    """Call `run_without_mutants` first."""

    def __init__(self, tasks, mutants, seconds_max=math.inf):
        self.tasks = tasks
        self.mutants = mutants
        self.seconds_max = seconds_max
        self.seconds = {}
        self.hits = defaultdict(dict)
        """For each statement, branch or compared mutant, how often each task has reached it."""
        self.confirmed = set()

    def run_without_mutants(self):
        """Find what each task reaches, and compile the specs for the forked processes."""
        self.probes = Probes(self.mutants)
        gc.freeze()
        try:
            for task in self.tasks:
                start = cpu_seconds()
                if failure := failure_of(task):
                    raise NoScore(f"{task.name} fails without a mutant: {failure.message}")
                self.seconds[task] = cpu_seconds() - start
                for place, count in self.probes.take().items():
                    self.hits[place][task] = count
        finally:
            restore(self.probes.before)
        gc.freeze()

    def result_of(self, mutant):
        tasks = self.tasks_for(mutant)
        if not tasks:
            return Result(NOT_REACHED)
        result = self.run_in_child(mutant, tasks)
        self.confirm(task for task in tasks if task.name == result.task)
        return result

    def tasks_for(self, mutant):
        """Those in which it matters. Kinds of tasks take turns, and a kind begins with those in which it does most."""
        place = mutant if mutant in self.probes.compared else (mutant.file, mutant.line)
        costs = {task: self.seconds[task] / math.log(1 + count) for task, count in self.hits.get(place, {}).items()}
        spent = Counter()
        turns = {}
        for task in sorted(costs, key=costs.get):
            spent[task.kind] += costs[task]
            turns[task] = spent[task.kind]
        tasks = sorted(turns, key=turns.get)
        starts = accumulate(map(self.seconds.get, tasks), initial=0)
        return [task for task, start in zip(tasks, starts, strict=False) if start < self.seconds_max]

    def confirm(self, tasks):
        """A task that has failed must pass in a forked process without a mutant."""
        for task in set(tasks) - self.confirmed:
            if (result := self.run_in_child(None, [task])).verdict != SURVIVES:
                raise NoScore(f"{task.name} fails without a mutant when it runs again: {result.message}")
            self.confirmed.add(task)

    def run_in_child(self, mutant, tasks):
        reader, writer = os.pipe()
        if not (child := os.fork()):
            try:
                with os.fdopen(writer, "w", buffering=1) as pipe:
                    self.run_with(mutant, tasks, pipe)
            finally:
                os._exit(0)
        os.close(writer)
        with os.fdopen(reader) as pipe:
            lines = pipe.readlines()
        has_timed_out = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) == -signal.SIGPROF
        if not lines:
            raise NoScore(f"this mutant can't be planted: {mutant.name}")
        result = Result(*json.loads(lines[-1]))
        return result._replace(verdict=TIME_OUT, message="") if has_timed_out else result

    def run_with(self, mutant, tasks, pipe):
        """Run tasks until one fails. The last line in the pipe is the result, also if the process dies."""
        if mutant is not None:
            inject(mutant)
        for task in tasks:
            print(json.dumps(Result(CRASH, task.name, "the process has died")), file=pipe)
            signal.setitimer(signal.ITIMER_PROF, SLOWDOWN_MAX * self.seconds[task] + SPARE_SECONDS)
            if failure := failure_of(task):
                print(json.dumps(failure), file=pipe)
                return
        print(json.dumps(Result(SURVIVES)), file=pipe)
