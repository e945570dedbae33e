"""The hand-written rules of the log (LOG) that several files check."""

from logproof.checkers.results.rule_names import name_rules, rule_of
from logproof.specs.catalogue.assumptions import CLEAN_ELECTIONS, RETRIES_PRECEDE_CLEANING, SAFE_PRODUCERS

# LOG-9: Reads have their consistency model

LOG_IS_LINEARIZABLE = rule_of(
    "LOG-9.leader",
    "each partition looks like a single copy",
    "clients",
    unless=(CLEAN_ELECTIONS, SAFE_PRODUCERS, RETRIES_PRECEDE_CLEANING),
    control="one_batch_remembered",
)
REFUSALS_HAVE_CAUSES = rule_of("LOG-9", "an error fits the state of the replica", "service", supports="LOG-9.leader")

name_rules(globals())
