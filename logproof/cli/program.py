"""The `logproof` program.

Its exit code is 1 only if something is violated. So nothing else of logproof is imported before errors are handled.
"""

import codecs
import gc
import io
import os
import sys
from collections.abc import Buffer, Callable, Sequence

lazy from logproof.checkers.host.platforms import describe_unsupported
lazy from logproof.cli.interruption import run_interruptibly
lazy from logproof.cli.main import main as run_command

COMMANDS_WITH_SYSTEMS = ("record", "systems", "findings", "groups", "serve")
"""The commands that handle Ctrl-C themselves, because they must stop the systems that they started."""
LOOK_ALIKES = str.maketrans("│─┼└┌", "|-+++")
"""What stands for the lines of drawings where they can't be printed."""
NEW_OBJECTS_MAX = 150_000
"""Python looks for garbage after this many. With its own 700, it would do that hundreds of times during the imports."""


class ErrorStream(io.FileIO):
    """Standard error. It has only progress and explanations, so a failure to write them must not change the verdict."""

    def write(self, data: Buffer, /) -> int:
        try:
            return super().write(data)
        except OSError:
            return len(bytes(data))


def open_standard_streams() -> None:
    """Let a closed stream be /dev/null. Otherwise, the next file that is opened would get what is printed."""
    for descriptor, name in enumerate(("stdin", "stdout", "stderr")):
        if getattr(sys, name) is None:
            os.dup2(os.open(os.devnull, os.O_RDWR), descriptor)
            os.set_inheritable(descriptor, True)  # noqa: FBT003
            stream = open(descriptor, "w" if descriptor else "r", encoding="utf-8", closefd=False)  # noqa: SIM115
            setattr(sys, name, stream)
            setattr(sys, f"__{name}__", stream)
    if (original := sys.__stderr__) is not None and sys.stderr is original:
        errors = io.BufferedWriter(ErrorStream(original.fileno(), "w", closefd=False))
        sys.stderr = io.TextIOWrapper(errors, original.encoding, line_buffering=True)


def main() -> int:
    """Run the command that the arguments name, and return its exit code."""
    gc.set_threshold(NEW_OBJECTS_MAX)
    if sys.argv[1:2] == ["explore"]:  # it starts no program that would inherit this
        os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")  # numpy's idle threads spin while it is imported
    open_standard_streams()
    codecs.register_error("look-alikes", replace_by_look_alikes)
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper):
            stream.reconfigure(errors="look-alikes")
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(line_buffering=True)  # also into a pipe, where somebody may be reading along
    try:
        if (unsupported := describe_unsupported()) is not None:
            print(unsupported, file=sys.stderr)
            return 2
        return load_program()(sys.argv[1:])
    except KeyboardInterrupt:
        print("logproof: interrupted, no verdict", file=sys.stderr)
        return 130  # 128 + SIGINT
    except Exception as error:  # noqa: BLE001 - Python would end with 1, which means "violated"
        print(f"logproof: can't run, no verdict: {type(error).__name__}: {error}", file=sys.stderr)
        return 2
    finally:
        gc.freeze()  # at the end of the process, there is no use in looking for garbage


def load_program() -> Callable[[Sequence[str]], int]:
    _ = run_interruptibly, run_command  # their imports end before Ctrl-C gets its handler

    def run(arguments: Sequence[str]) -> int:
        has_broker = any(word.startswith(("--start", "--bootstrap")) for word in arguments)
        command = arguments[0] if arguments else None
        if command in COMMANDS_WITH_SYSTEMS or (has_broker and command in ("verify", "replay")):
            return run_command(arguments)
        return run_interruptibly(lambda: run_command(arguments))

    return run


def replace_by_look_alikes(error: UnicodeError) -> tuple[str, int]:
    """Replace characters that the encoding of the output lacks."""
    assert isinstance(error, UnicodeEncodeError)
    text = error.object[error.start : error.end].translate(LOOK_ALIKES)
    return text.encode("ascii", "backslashreplace").decode("ascii"), error.end


if __name__ == "__main__":
    sys.exit(main())
