"""Recognises that a check uses a name which the model no longer has, as after a rename in `model/` alone."""

import sys
import traceback
from pathlib import Path
from types import ModuleType
from typing import Final

from msgspec import Struct

MODEL: Final = "logproof.model."
GONE: Final = "a name of the model is gone, so logproof has stopped"


def describe_gone_name(error: BaseException) -> str | None:
    """The problem of a check that has failed for such a name, with the line to change. None for any other error."""
    if isinstance(error, ImportError):
        return describe_gone_import(error)
    if not isinstance(error, AttributeError) or error.name is None:
        return None
    owner = error.obj if isinstance(error.obj, type | ModuleType) else type(error.obj)
    module = owner.__name__ if isinstance(owner, ModuleType) else owner.__module__
    if not module.startswith(MODEL) or is_field_of_other_message(error.obj, error.name):
        return None
    frame = traceback.extract_tb(error.__traceback__)[-1]
    place = f"{frame.filename}, line {line_with(error.name, frame)}"
    return f"{GONE}: {owner.__name__} has no `{error.name}`; rename it also where it is used ({place})"


def describe_gone_import(error: ImportError) -> str | None:
    if error.name is None or not error.name.startswith(MODEL):
        return None
    missing = f"{error.name} has no `{error.name_from}`" if error.name_from else f"there is no module {error.name}"
    frames = traceback.extract_tb((error.__cause__ or error).__traceback__) or traceback.extract_tb(error.__traceback__)
    return f"{GONE}: {missing}; rename it also where it is imported ({frames[-1].filename}, line {frames[-1].lineno})"


def is_field_of_other_message(value: object, name: str) -> bool:
    """A bug may hand a check another kind of message than it expects. The other checks must go on to find that bug."""
    kinds = vars(sys.modules[type(value).__module__]).values()
    return isinstance(value, Struct | tuple) and any(hasattr(kind, name) for kind in kinds if isinstance(kind, type))


def line_with(name: str, frame: traceback.FrameSummary) -> int | None:
    """The line that has failed, or the one with the string that it has passed to `getattr`."""
    if frame.line is None or "getattr(" not in frame.line or name in frame.line:
        return frame.lineno
    lines = Path(frame.filename).read_text(encoding="utf-8").splitlines()
    return next((number for number, line in enumerate(lines, 1) if f'"{name}"' in line), frame.lineno)


def is_about_gone_name(problem: str | None) -> bool:
    return problem is not None and problem.startswith(GONE)
