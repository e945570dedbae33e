"""Checks that each action of a spec uses only what its node can know. Begin with `check`."""

from logproof.specs.language import Spec
lazy from logproof.checkers.prove.locality.check import check_nodes


def require_locality(spec: Spec) -> tuple[str, ...]:
    """Raise SpecError if an action uses more than its node can know. Returns a note on what was checked.

    A spec that declares no nodes passes, without a note. The bugs of a spec are not checked.
    """
    if spec.nodes is None:
        return ()
    return (check_nodes(spec, spec.nodes),)
