"""The version of logproof, for the package's metadata and for the files that it saves."""

__version__ = "0.13.0.dev0"
