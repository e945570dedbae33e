"""The histories of a run: what its clients have seen, for the history checkers, which know nothing of the cluster.

Source: jepsen.tests.kafka, for the operations.
"""
