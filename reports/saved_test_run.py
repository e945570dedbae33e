"""Saves and draws the run of a test on `start_cluster`."""

from pathlib import Path
from shlex import quote

from logproof.checkers.host.files.outputs import PAGE, SCRIPTED_RUN, check_output, write_output
from logproof.checkers.simulator.saved.scripted_run import save_scripted_run
from logproof.checkers.simulator.scripted.argument_types import checks_types
from logproof.checkers.simulator.scripted.cluster import ScriptedCluster
from logproof.checkers.simulator.scripted.real_cluster import RealCluster
from logproof.checkers.simulator.scripted.surroundings import TEST_NAME
from logproof.checkers.simulator.story.whole_run import tell_whole_run
lazy from logproof.reports.pages.scripted_run_page import scripted_run_page


@checks_types
def save_run(cluster: ScriptedCluster | RealCluster, path: str | Path) -> Path:
    """Save a run so far as PATH.json for `logproof replay`, and draw it as PATH.html. Returns the path of that page.

    `path` may have one of these two endings. Its directory is created. Raises ValueError for a wrong argument.
    A run on Apache Kafka has PATH.log, with the logs of its servers, in place of PATH.json: only its test repeats it.
    """
    if not Path(path).name:
        raise ValueError(f"save_run: path={path!r}: must be the name of a file")
    stem = Path(path).with_suffix("") if Path(path).suffix in (".json", ".html") else Path(path)
    file = stem.with_name(f"{stem.name}.json")
    page = stem.with_name(f"{stem.name}.html")
    stem.parent.mkdir(parents=True, exist_ok=True)
    check_output(page, PAGE)
    if isinstance(cluster, RealCluster):
        cluster.save_log(file.with_suffix(".log"))
        text = scripted_run_page(cluster.tell_whole_run(), cluster.failure, cluster.command, TEST_NAME.get())
        write_output(page, PAGE, text.encode())
        return page
    check_output(file, SCRIPTED_RUN)
    run = cluster.scripted_run
    save_scripted_run(run, file)
    told = tell_whole_run(run.plan, run.calls)
    write_output(
        page, PAGE, scripted_run_page(told, run.failure, f"logproof replay {quote(str(file))}", run.test).encode()
    )
    return page
