"""Imports all checks, for the process of which the workers of `logproof verify` are copies.

No check imports this module. So a check depends on a module that is imported here only if it imports that itself.
"""

import gc
from contextlib import suppress
from importlib import import_module

from logproof.checkers.host.cache_key.code import PACKAGE, installed_versions
from logproof.checkers.host.cache_key.source_tree import paths_by_name
from logproof.checkers.host.cache_key.used_functions import USED, is_model_or_spec
from logproof.checkers.host.watched_reads import READS
from logproof.checkers.host.worker_processes import ENGINES


def import_model_and_specs() -> None:
    with READS.paused():
        files = sorted(name.removesuffix(".py") for name in paths_by_name() if name.endswith(".py"))
    modules = (f"{PACKAGE}.{file.replace('/', '.')}".removesuffix(".__init__") for file in files)
    for module in filter(is_model_or_spec, modules):
        with suppress(Exception):  # a check that needs the module gets the same error
            import_module(module)


def import_engines() -> None:
    for module in ENGINES:
        import_module(module)
    import_module("logproof.checkers.verify.catalogue")
    import_module("logproof.checkers.prove.catalogue").proofs()


gc.disable()  # the imports leave little garbage
with suppress(Exception, SystemExit):  # the program imports them, too, and explains the error
    USED.watch(import_model_and_specs, import_engines)
with READS.paused():
    installed_versions()  # each worker would look them up again
gc.freeze()
gc.enable()
