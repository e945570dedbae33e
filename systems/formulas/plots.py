"""The frame of a plot. The only module that needs matplotlib."""

from collections.abc import Iterator
from contextlib import contextmanager
from importlib.util import find_spec
from io import BytesIO
from pathlib import Path
from typing import Any

lazy import matplotlib as mpl
lazy from matplotlib.figure import Figure

from logproof.checkers.host.files.outputs import PLOT, write_output
from logproof.checkers.results.verdict import UserError


def require_plottable(file: Path) -> None:
    if find_spec("matplotlib") is None:
        raise UserError("--plot needs matplotlib: pip install matplotlib")
    if file.suffix not in {".svg", ".png"}:
        raise UserError(f"--plot {file}: the name must end in .svg or .png")


@contextmanager
def plot_into(file: Path) -> Iterator[Any]:
    """The axes of a plot, which is then written with a grid and a legend. The same plot gives the same bytes."""
    require_plottable(file)
    with mpl.rc_context({"svg.hashsalt": "logproof", "font.size": 10}):
        figure = Figure(figsize=(8, 4.5), layout="constrained")
        image = BytesIO()
        axes = figure.add_subplot()
        yield axes
        axes.grid(visible=True, alpha=0.3)
        axes.legend(fontsize=8)
        metadata = {"Date": None, "Creator": "logproof"} if file.suffix == ".svg" else {"Software": "logproof"}
        figure.savefig(image, format=file.suffix.removeprefix("."), metadata=metadata, dpi=120)
    write_output(file, PLOT, image.getvalue())
