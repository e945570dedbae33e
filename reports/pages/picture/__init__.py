"""The picture of a counterexample or of a failing run: the logs, or the owners of partitions, after each step."""

from __future__ import annotations

from collections.abc import Sequence

from logproof.reports.pages.picture.groups import GroupFrames
from logproof.reports.pages.picture.layout import Picture, lay_out_frames
from logproof.reports.pages.picture.logs import LogFrames
from logproof.specs.language.views import GroupView, LogsView, View

PICTURE_STYLES = ("picture.css",)


def picture_of(steps: Sequence[tuple[str, str, View | None]]) -> Picture | None:
    """Each step has its number, its action, and the view after it. None if no step changes what is drawn."""
    logs = [(number, action, view) for number, action, view in steps if isinstance(view, LogsView)]
    groups = [(number, action, view) for number, action, view in steps if isinstance(view, GroupView)]
    if not logs and not groups:
        return None
    frames = GroupFrames(groups) if groups else LogFrames(logs)
    has_changes = any(frame.sentences for frame in frames.frames)
    return lay_out_frames(frames.frames, frames.summary, frames.legend) if has_changes else None
