"""Lets the reference cluster write a trace in the public format, with only what ordinary brokers and clients would log.

The contracts then judge the run without any other check, which measures how many of the injectable bugs they catch.
`writer` is the entry. `replicas`, `clients` and `groups` log the steps of these parts. `quorum` logs those of a
quorum that runs alone.
"""
