"""The kinds of actions of `group_offsets` that the specs which include it treat alike.

`exactly_once_processing` leaves out each action with one of these roles. An action without one is in all these specs.
"""

from logproof.specs.language import Role

REMOVAL = Role("It writes a tombstone, which `end_to_end` appends to __consumer_offsets.")
FROM_OUTSIDE = Role("A client that is no member commits, or the topic is deleted or created again.")
OUTDATED_ANSWER = Role("It gives or takes the answer of a replaced coordinator.")
BOOKKEEPING = Role("It changes nothing that a transaction depends on, such as the clock, or what a member has heard.")
