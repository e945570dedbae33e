"""Imports all checks, for the process of which the workers of `logproof verify` are copies."""

from __future__ import annotations

from contextlib import suppress
from importlib import import_module

with suppress(Exception, SystemExit):  # the program imports them, too, and explains the error
    import_module("logproof.checkers.verify.catalogue").all_checks()
