"""Searches beyond one machine's memory. The states are divided into shards by their hash, and are written to a disk.

A level is expanded as a whole, and only then are its successors compared with the states that are known: with those on
the disk (`on_disk`), or with those that the workers of a Dask cluster hold (`on_workers`).
"""
