"""Opens the files that the user names, and reads them: one history as it is, and anything else into one ledger."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import pairwise
from pathlib import Path

from logproof.checkers.history.accounting.ledger_builder import LedgerBuilder
from logproof.checkers.history.events.history import History
from logproof.checkers.history.formats.call_outcome import StatedOutcomes
from logproof.checkers.history.reading.detect import AUTO, READERS, ROW_READERS, OpenFile, Progress, open_files
from logproof.checkers.history.reading.tool_readers import FileOptions, tool_readers
from logproof.checkers.host.files.decompress import UNPACKED_BYTES_MAX
from logproof.checkers.results.verdict import UserError


@dataclass(frozen=True, slots=True)
class ReadOptions:
    """What the files themselves don't say. Each mapping goes from the name of a file, or "" for all, to a value."""

    format: str = AUTO
    bytes_max: int = UNPACKED_BYTES_MAX
    topics: Mapping[str, str] = field(default_factory=dict)
    partitions: Mapping[str, int] = field(default_factory=dict)
    groups: Mapping[str, str] = field(default_factory=dict)
    sent: Sequence[Path] = ()
    """Further files: exports whose records are acknowledgements."""
    progress: Progress | None = None
    outcomes: StatedOutcomes = field(default_factory=dict)


class Recordings:
    """Files whose formats are known. Raises UserError if one can't be opened, or an option names none of them."""

    def __init__(self, paths: Sequence[Path], options: ReadOptions) -> None:
        self._options = options
        self.bytes_max = options.bytes_max
        sent = {path.resolve() for path in options.sent}
        paths = [*(path for path in paths if path.resolve() not in sent), *options.sent]
        if not paths:
            raise UserError("name at least one file")
        self._paths = [path.resolve() for path in paths]
        for number, path in enumerate(self._paths):
            if path in self._paths[:number]:
                raise UserError(f"{paths[number]}: is named twice; every message in it would count twice")
        self.files = open_files(paths, options.format, options.bytes_max, options.progress)
        self._is_sent = [path in sent for path in self._paths]
        for file, is_sent in zip(self.files, self._is_sent, strict=True):
            if is_sent and file.format not in ("csv", "json-export", "kcat"):
                raise UserError(
                    f"--sent {file.name}: must be an export as CSV or JSON, but its format is {file.format}"
                )
        if options.outcomes and not any(file.format in ROW_READERS for file in self.files):
            raise UserError("--outcome is about histories with one row for each call, and no file is one")
        self._refuse_copies()
        for option, values in (("topic", options.topics), ("partition", options.partitions), ("group", options.groups)):
            for name, value in values.items():
                if not any(name in ("", *self._names(number)) for number, _ in self.tool_files()):
                    where = f"{name} is none of the files that a tool wrote" if name else "all files are histories"
                    argument = f"{name}={value}" if name else value
                    raise UserError(f"--{option} {argument}: {where}")

    def _refuse_copies(self) -> None:
        """Raise UserError if two files begin with the same acknowledgements, at the same times."""
        files = sorted(
            (file.start, file.name)
            for _, file in self.tool_files()
            if tool_readers().has_dated_acknowledgements(file.format, file.start)
        )
        for (start, name), (longer, other) in pairwise(files):
            if longer.startswith(start):
                raise UserError(
                    f"{name}: begins like {other}, so one is a copy and its messages would count twice; "
                    "give only the longer one"
                )

    def _names(self, number: int) -> tuple[str, ...]:
        """The names by which an option may mean a file."""
        name = self.files[number].name
        return name, f"./{name}", str(self._paths[number]), Path(name).name

    def tool_files(self) -> list[tuple[int, OpenFile]]:
        """The files that are no histories, each with its number."""
        return [(number, file) for number, file in enumerate(self.files) if file.format not in READERS]

    def histories(self) -> Iterator[tuple[int, History]]:
        """Read and yield the histories, each with its number."""
        files = sorted(enumerate(self.files), key=lambda entry: entry[1].name)  # so that their order changes nothing
        return ((number, file.read_history(self._options.outcomes)) for number, file in files if file.format in READERS)

    def has_structured_values(self) -> bool:
        """Whether an export begins with values that are JSON objects or arrays, and not texts."""
        return any(tool_readers().has_structured_values(file.format, file.start) for _, file in self.tool_files())

    def read_tools(self, builder: LedgerBuilder, common: FileOptions) -> None:
        """Add the files that are no histories to a ledger. Raises UserError."""
        options = self._options
        rank = tool_readers().reading_rank
        for number, file in sorted(self.tool_files(), key=lambda entry: (rank(entry[1].format), entry[1].name)):
            # The name under which each option lists this file, or else "", which stands for all files.
            topic_key, partition_key, group_key = (
                next((name for name in (*self._names(number), "") if name in values), "")
                for values in (options.topics, options.partitions, options.groups)
            )
            file_options = replace(
                common,
                topic=options.topics.get(topic_key),
                partition=options.partitions.get(partition_key),
                group=options.groups.get(group_key),
                is_sent=self._is_sent[number],
            )
            tool_readers().read(builder, number, file, file_options)
