"""With auto.offset.reset=latest, a consumer skips what is sent before it has its positions. A test waits for them."""

from logproof.checkers.simulator.run import Run
from logproof.model.client.applications import Consumer


def have_first_positions(run: Run) -> bool:
    """Whether all consumers that begin at the end of the log know where that is. Late members don't count."""
    deployment = run.deployment
    consumers = [one for one in deployment.consumers if begins_at_end(one) and run.scheduler.is_running(one.number)]
    processors = [one for one in deployment.processors if begins_at_end(one)]
    if processors and not any(one.fetcher.positions for one in processors):
        return False
    if any(one.member is None and not one.fetcher.positions for one in consumers):
        return False
    positions = (position for one in (*consumers, *processors) for position in one.fetcher.positions.values())
    return all(position.state().is_known for position in positions)


def begins_at_end(consumer: Consumer) -> bool:
    return consumer.settings.auto_offset_reset == "latest"
