"""The names of earlier releases, so that programs and command lines written for them keep working.

No engine imports this package. `import logproof` installs a finder that serves the old modules, and that gives a few of
today's modules their old names as they are loaded. `logproof_old_names.pth` does so for programs that never import
logproof. Stored files are not its matter: the reader of each format migrates them.

Left out: the inner parts of the engines, as far as they have been renamed or removed.
"""

from logproof.old_names.modules import Finder, install

__all__ = ["Finder", "install"]
