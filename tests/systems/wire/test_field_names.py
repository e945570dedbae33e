"""The handlers name the fields of requests as kio does."""

import dataclasses
import inspect
import re

import pytest

from logproof.systems.wire import codec
from logproof.systems.wire.apis.table import APIS


@pytest.mark.parametrize(("key", "api"), APIS.items(), ids=[api.name for api in APIS.values()])
def test_each_optional_field_that_a_handler_reads_is_in_the_schemas(key, api):
    """If kio renames such a field, the handler gets its default in every request."""
    schemas = (codec.request_schema(key, version) for version in codec.versions_of(api.name))
    names = {field.name for schema in schemas for field in dataclasses.fields(schema)}
    assert set(re.findall(r'\bbody\.get\("(\w+)"', inspect.getsource(api.handle))) <= names
