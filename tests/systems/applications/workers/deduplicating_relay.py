"""Publishes each payload of an outbox once. Unless it is `fixed`, it stops when it has cleared up after an error."""

import os
import sys
from pathlib import Path
from threading import Event

from confluent_kafka import Producer

directory = Path(os.environ["LOGPROOF_DIRECTORY"])
outbox = directory / "outbox"
outbox.mkdir(exist_ok=True)
producer = Producer({"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]})
errors = []
while not Event().wait(0.05):
    for file in sorted(outbox.iterdir()):
        mark = directory / file.read_bytes().hex()
        while not mark.exists():
            producer.produce("out", file.read_bytes(), on_delivery=lambda error, _: errors.append(error))
            producer.flush()
            if errors[-1] is None:
                mark.touch()
        file.unlink()
    if any(errors) and "fixed" not in sys.argv:
        Event().wait()
