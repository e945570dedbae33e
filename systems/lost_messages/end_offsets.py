"""Reads the output of kafka-get-offsets (`orders:0:12`) and of `kcat -Q` (`orders [0] offset 12`).

Source: Apache Kafka's GetOffsetShell.
"""

import re
from collections.abc import Iterable

from logproof.checkers.host.files.decompress import numbered_lines
from logproof.systems.lost_messages.tool_file import ToolFile

LINE = re.compile(
    r"^[ \t]*(?![0-9T-]+:)([\w.-]+)(?::| \[)([0-9]{1,9})(?::|\] offset )([0-9]{1,18})[ \t\r]*$", re.MULTILINE
)
OTHER_TIME = re.compile(r"--time[ =]+(?!-1\b|latest\b)[\w-]")


def read_end_offsets(file: ToolFile, _start: bytes, chunks: Iterable[bytes]) -> None:
    """Read where each partition ends. Raises UserError if a pasted command shows that these are other offsets."""
    ends = file.builder.log_ends
    for line, data in numbered_lines(chunks, file.name):
        text = data.decode("utf-8", "replace")
        if match := LINE.fullmatch(text):
            topic, partition, offset = match.groups()
            log = file.log(topic, int(partition), line)
            ends[log] = max(ends.get(log, 0), int(offset))
        elif OTHER_TIME.search(text):
            file.refuse(line, "this command does not print end offsets; run it with --time -1")
        elif text.strip():
            file.skip(line, text)
    file.contents = "end offsets, assumed to be taken after the last acknowledgement"
