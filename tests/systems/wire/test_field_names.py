"""The handlers name the fields of requests as kio does."""

import dataclasses
import inspect
import re

import pytest

from logproof.systems.wire import codec
from logproof.systems.wire.apis.table import APIS

OPTIONAL = {key: re.findall(r'\bbody\.get\("(\w+)"', inspect.getsource(api.handle)) for key, api in APIS.items()}


@pytest.mark.parametrize("key", [key for key, names in OPTIONAL.items() if names], ids=lambda key: APIS[key].name)
def test_each_optional_field_that_a_handler_reads_is_in_the_schemas(key):
    """If kio renames such a field, the handler gets its default in every request."""
    missing = set(OPTIONAL[key])
    for version in reversed(codec.versions_of(APIS[key].name)):
        if missing:
            missing -= {field.name for field in dataclasses.fields(codec.request_schema(key, version))}
    assert missing == set()
