"""An included spec, with properties that are chosen by their names in this release."""

from dataclasses import replace

from specs import replication
from specs.replication_properties import one_leader_an_epoch, strong_isr

SPEC = replace(replication.SPEC, name="changed_replication", invariants=(strong_isr, one_leader_an_epoch))
