"""Stands in for the link `logproof` where that can't be made: it replaces itself with the package of this checkout.

The root of the checkout must stay off the path, where its `model/` and `specs/` would hide those of the user.
"""

import sys
from importlib.util import module_from_spec, spec_from_file_location
from pathlib import Path

TOOLS = Path(__file__).parents[1]
spec = spec_from_file_location(__name__, TOOLS.parent / "logproof" / "__init__.py")
assert spec is not None
assert spec.loader is not None
sys.modules[__name__] = module_from_spec(spec)
spec.loader.exec_module(sys.modules[__name__])
