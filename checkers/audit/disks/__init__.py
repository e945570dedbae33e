"""Whether the log directories of brokers are intact. No byte is changed, and memory does not grow with the logs.

`copies` finds the copies of each partition. `segments` reads their batches, and `copy_audit` judges each copy by
itself, with `indexes` and `producers`. `replicas` compares the copies while they are read, and `audit` puts it all
together.
"""
