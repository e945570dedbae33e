"""`@pytest.mark.interleave`: runs an `async def` test under many seeds, in virtual time.

`fixtures` are made again for each `run`, and `search` is the fuzzer.
"""
