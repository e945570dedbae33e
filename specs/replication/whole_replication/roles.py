"""The kinds of actions of `whole_replication` that other specs, the journal or the tests treat alike.

Most new actions need none of them.
"""

from logproof.specs.language import Role

ESSENTIAL = Role("Enough runs of any kind must take it.")
OTHER_CHOICE = Role("A legal choice that the reference need not make, such as a response with fewer records.")
UNCLEAN = Role("It happens only with unclean elections, so `replication_with_clients` leaves it out.")
