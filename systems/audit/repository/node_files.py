"""Makes clusters of the properties files of brokers and of their dedicated controllers."""

from collections.abc import Iterator, Mapping
from pathlib import Path

from logproof.checkers.host.files.properties import Properties
from logproof.systems.audit.repository.declarations import BROKER_DEFAULTS, DeclaredCluster, is_broker, text_in


def clusters_of_nodes(files: Mapping[Path, Properties]) -> Iterator[DeclaredCluster]:
    """A cluster for each broker's file. A controller counts even if it sets nothing, since its defaults apply."""
    controllers = {path: settings for path, settings in files.items() if not is_broker(settings)}
    joined = set[Path]()
    for path, settings in files.items():
        if path not in controllers:
            own = controllers_of(path, settings, controllers)
            joined.update(own)
            yield DeclaredCluster(str(path), f"{path}, line 1", None, [settings, *(files[file] for file in own)])
    for path, settings in controllers.items():
        if path not in joined and BROKER_DEFAULTS.keys() & settings.keys():
            yield DeclaredCluster(str(path), f"{path}, line 1", None, [settings], has_unread_settings=True)


def controllers_of(path: Path, broker: Properties, controllers: Mapping[Path, Properties]) -> list[Path]:
    """The files of a broker's controllers. Those that name its quorum, and then those in its folder, are preferred."""
    if text_in(broker, "process.roles") != "broker":
        return []
    of_quorum = [file for file, settings in controllers.items() if quorum_of(settings) & quorum_of(broker)]
    candidates = of_quorum or list(controllers)
    return [file for file in candidates if file.parent == path.parent] or candidates


def quorum_of(node: Properties) -> set[str]:
    """The addresses of the controllers that a node names."""
    voters = text_in(node, "controller.quorum.bootstrap.servers") or text_in(node, "controller.quorum.voters")
    return {voter.rpartition("@")[2].strip() for voter in voters.split(",") if voter}
