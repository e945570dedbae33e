"""Records a run of `runs` in each form that `logproof check` allows. It imports nothing of logproof."""

import json
from dataclasses import dataclass, replace
from itertools import count
from pathlib import Path

from tests.checkers.history.anomalies.groups.runs import HABITS, TOPIC, Step

GROUP = "billing"
MEMBERS = ("a", "b", "c")
NEED_THE_COMMITTER = ("expelled_member_commits", "commit_of_foreign_partition")
"""A fetch does not show who has committed its offset."""
COMMITS_UNDER_WAY = 2
CHOICES = {
    "layout": ("events", "rows", "tool", "verbose tool"),
    "commits": ("invoked", "callback", "alone", "further process", "observer", "late callback", "unrecorded"),
    "has_monitor": (False, True),
    "listener": ("alone", "within poll", "observer"),
    "processing": ("member", "worker", "none"),
    "pauses": ("none", "resumed", "topic", "revoked"),
    "has_generations": (True, False),
    "has_one_file": (True, False),
    "is_declared": (True, False),
    "is_partial": (False, True),
}


@dataclass(frozen=True)
class Form:
    """How a run is recorded. The output of tools depends only on `layout`, `is_declared` and `is_partial`."""

    layout: str = "events"
    """A line for each event or for each call; or the output of Kafka's verifiable tools and others."""
    commits: str = "invoked"
    """A late callback reports the commits of several rounds together."""
    has_monitor: bool = False
    """Whether somebody fetches the offsets after each commit. Unrecorded commits always have a monitor."""
    listener: str = "alone"
    processing: str = "member"
    pauses: str = "none"
    """Pauses without effect: each is resumed at once, by its partitions or its topic, or a revocation ends it."""
    has_generations: bool = True
    has_one_file: bool = True
    is_declared: bool = True
    is_partial: bool = False

    @property
    def is_tool(self):
        return self.layout.endswith("tool")


@dataclass(frozen=True)
class Recording:
    """Some files, and the arguments of `logproof.check_history` for them."""

    paths: list
    options: dict

    @property
    def arguments(self):
        """The same for `logproof check`."""
        words = [*map(str, self.paths), "--partial" if self.options["partial"] else "--no-partial"]
        words += (f"--group={path}={group}" for path, group in self.options.get("group", {}).items())
        return words + ([f"--complete={self.options['complete']}"] if "complete" in self.options else [])


def single_changes():
    """The default form, and those that differ from it in one choice."""
    return [Form(), *(Form(**{name: value}) for name, values in CHOICES.items() for value in values[1:])]


def draw_form(chance):
    return Form(**{name: chance.choice(values) for name, values in CHOICES.items()})


def reads_after_pause(run):
    paused_ms = {step.client: step.ms for step in run.steps if step.action == "pause"}
    return any(
        step.action == "poll" and step.value and step.ms > paused_ms.get(step.client, step.ms) for step in run.steps
    )


def can_record(run, form):
    """Whether a form has the kind of event that shows what is planted."""
    needs_committer = run.planted in NEED_THE_COMMITTER or "unprocessed" in (run.planted or "")
    if needs_committer and form.commits == "unrecorded" and not form.is_tool:
        return False
    if form.pauses == "topic" and reads_after_pause(run):  # a pause of the whole topic would forbid that
        return False
    if "unprocessed" in (run.planted or ""):
        return form.processing != "none" and not form.is_tool
    return not (form.is_tool and run.planted in HABITS)


def record(run, form, folder):
    """Write the files of a run into a folder."""
    files = tool_files(run, form) if form.is_tool else history_files(run, form)
    Path(folder).mkdir(parents=True, exist_ok=True)
    paths = {name: Path(folder, f"{name}.jsonl") for name in files}
    for name, lines in files.items():
        paths[name].write_text("".join((line if isinstance(line, str) else json.dumps(line)) + "\n" for line in lines))
    options = {"partial": form.is_partial}
    if form.is_tool:
        options["group"] = {str(paths[name]): GROUP for name in MEMBERS if name in paths}
    if form.is_declared:
        has_processing = form.processing != "none" and not form.is_tool
        options["complete"] = "sends,seeks,pauses,rebalances" + (",processing" if has_processing else "")
    return Recording([*paths.values()], options)


# ------------------------------------------------------------------------------------------------------------ histories


def payload(key, offset):
    return str(int(key[-1]) * 1000 + offset)


def with_pauses(steps, form):
    for step in steps:
        if step.action == "revoked" and form.pauses == "revoked":
            yield replace(step, ms=step.ms - 5, action="pause")
        yield step
        if step.action == "assigned" and step.value and form.pauses in ("resumed", "topic"):
            keys = [TOPIC] if form.pauses == "topic" else step.value
            yield Step(step.ms + 4, step.client, "pause", keys)
            yield Step(step.ms + 6, step.client, "resume", keys)


def with_fetches(steps, form):
    for step in steps:
        yield step
        if step.action == "commit" and step.succeeds and (form.has_monitor or form.commits == "unrecorded"):
            yield Step(step.ms + 2, "watcher", "fetch", step.value)


def with_late_reports(steps):
    """A member hears of its commits only after its next one, or before it takes part in a rebalance."""
    waiting = {}
    for step in steps:
        own = waiting.setdefault(step.client, [])
        is_due = len(own) == COMMITS_UNDER_WAY or step.action not in ("commit", "poll", "processed")
        if is_due and step.action != "fetch":
            yield from (replace(commit, ms=step.ms - 4 + number) for number, commit in enumerate(own))
            own.clear()
        if step.action == "commit":
            own.append(step)
        else:
            yield step


def call(process, function, argument, result, fields, *, succeeds=True):  # noqa: PLR0913 - the fields of an event
    event = {"process": process, "f": function, **fields}
    return [
        event | {"type": "invoke", "value": argument},
        event | {"type": {True: "ok", False: "fail", None: "info"}[succeeds], "value": result},
    ]


def within_poll(member, events):
    invoke, completion = call(member, "poll", [["poll"]], [["poll", {}]], {"group": GROUP})
    return [invoke, *events, completion]


def commit_events(step, form, fields):
    process = {"further process": f"{step.client}/2", "observer": "monitor"}.get(form.commits, step.client)
    events = call(process, "commit", step.value, step.value, fields, succeeds=step.succeeds)
    if form.commits in ("invoked", "further process"):
        return events
    if form.commits == "unrecorded":
        return []
    return within_poll(step.client, events[1:]) if form.commits.endswith("callback") else events[1:]


def listener_events(step, form, fields):
    process = "listener" if form.listener == "observer" else step.client
    event = {"process": process, "type": "ok", "f": step.action, "value": step.value, **fields}
    if step.action == "lost":
        event |= {"f": "revoked", "lost": True}
    return within_poll(step.client, [event]) if form.listener == "within poll" else [event]


def member_events(step, form):
    group = {"group": GROUP}
    identity = group | ({"member": step.client, "generation": step.generation} if form.has_generations else {})
    named = identity | {"member": step.client}
    if step.action == "commit":
        return commit_events(step, form, named if form.commits == "observer" else identity)
    if step.action in ("assigned", "revoked", "lost"):
        return listener_events(step, form, named if form.listener == "observer" else identity)
    if step.action == "processed":
        process = "worker" if form.processing == "worker" else step.client
        event = {"process": process, "type": "ok", "f": "processed", "value": step.value, **group}
        return [] if form.processing == "none" else [event]
    if step.action == "crash":
        return [{"process": step.client, "type": "info", "f": "crash", "value": None, **group}]
    value = [TOPIC] if step.action == "pause" and form.pauses == "topic" else step.value
    return call(step.client, step.action, value, value, group)


def events_of(step, form):
    if step.action == "send":
        ((key, offset),) = step.value.items()
        value = payload(key, offset)
        return call(step.client, "send", [["send", key, value]], [["send", key, [offset, value]]], {})
    if step.action == "end_offset":
        return call(step.client, "end_offset", [*step.value], step.value, {})
    if step.action == "reset":
        return call(step.client, "commit", step.value, step.value, {"group": GROUP})
    if step.action == "fetch":
        return call(step.client, "fetch", [*step.value], step.value, {"group": GROUP})
    if step.action == "poll":
        records = {key: [[offset, payload(key, offset)] for offset in offsets] for key, offsets in step.value.items()}
        group = GROUP if step.client in MEMBERS else step.client
        return call(step.client, "poll", [["poll"]], [["poll", records]], {"group": group})
    return member_events(step, form)


def history_files(run, form):
    """The lines of each file. With several files, each client has one, and each observer."""
    files = {}
    steps = with_fetches(run.steps, form)
    for step in with_pauses(with_late_reports(steps) if form.commits == "late callback" else steps, form):
        for microseconds, event in zip(count(1000 * step.ms), events_of(step, form), strict=False):
            name = "history" if form.has_one_file else event["process"].partition("/")[0]
            name = step.client if name == "listener" else name
            files.setdefault(name, []).append({"time": 1000 * microseconds, **event})
    return {name: as_rows(events) if form.layout == "rows" else events for name, events in files.items()}


def as_rows(events):
    """One row for each call, in the order of their ends. An event without an invoke keeps its form."""
    invokes = {}
    rows = []
    for event in events:
        label = event["process"], event["f"]
        if event["type"] == "invoke":
            invokes[label] = event
        elif invoke := invokes.pop(label, None):
            fields = {name: value for name, value in event.items() if name != "time"}
            times = {"start": invoke["time"], "end": event["time"]}
            rows.append(fields | times | {"value": invoke["value"], "result": event["value"]})
        else:
            rows.append(event)
    return rows


# ---------------------------------------------------------------------------------------------------------------- tools


def partition_of(key):
    return {"topic": TOPIC, "partition": int(key[-1])}


def records_in(step):
    return [(key, offset) for key, offsets in step.value.items() for offset in offsets]


def poll_lines(step, form):
    if form.layout == "verbose tool":
        for key, offset in records_in(step):
            yield {
                "name": "record_data",
                "key": None,
                "value": payload(key, offset),
                **partition_of(key),
                "offset": offset,
            }
    spans = [
        partition_of(key) | {"count": len(offsets), "minOffset": offsets[0], "maxOffset": offsets[-1]}
        for key, offsets in step.value.items()
    ]
    if spans:
        yield {"name": "records_consumed", "count": len(records_in(step)), "partitions": spans}


def verifiable_lines(step, form):
    match step.action:
        case "send":
            ((key, offset),) = step.value.items()
            record = {"key": None, "value": payload(key, offset), "offset": offset}
            yield {"name": "producer_send_success", **record, **partition_of(key)}
        case "poll":
            yield from poll_lines(step, form)
        case "commit":
            offsets = [partition_of(key) | {"offset": offset} for key, offset in step.value.items()]
            yield {"name": "offsets_committed", "offsets": offsets, "success": step.succeeds}
        case "assigned" | "revoked" | "lost":
            name = "partitions_assigned" if step.action == "assigned" else "partitions_revoked"
            yield {"name": name, "partitions": [*map(partition_of, step.value)]}
        case "subscribe" | "close":
            yield {"name": "startup_complete" if step.action == "subscribe" else "shutdown_complete"}


def tool_files(run, form):
    files = {}
    for step in run.steps:
        if step.client == "archive":
            lines = [
                partition_of(key) | {"offset": offset, "tstype": "create", "payload": payload(key, offset)}
                for key, offset in records_in(step)
            ]
        elif step.action == "end_offset":
            lines = [f"{TOPIC}:{key[-1]}:{end}" for key, end in step.value.items()]
        else:
            lines = [{"timestamp": step.ms, **line} for line in verifiable_lines(step, form)]
        if lines:
            files.setdefault(step.client, []).extend(lines)
    return files
