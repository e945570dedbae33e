"""Runs unmodified asyncio code in virtual time, so that choices decide how long everything takes.

A `world` has the time and the choices of one process. Its `loop` has a `network`, and its `threads` run one at a time.
`replacements` makes Python's clocks, random numbers, locks and `sqlite` follow the world, and `escapes` notices what
leaves it.

The Python of an application loads these modules. So they import only the standard library, each other, and `places` and
`watched_world` of `checkers/host/`.
"""
