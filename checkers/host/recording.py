"""Starts to record imports and reads. The process of which workers are copies imports this before any engine."""

from logproof.checkers.host.cache_key.used_modules import RECORD
from logproof.checkers.host.watched_reads import READS

RECORD.start()
READS.start()
