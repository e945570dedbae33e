"""member.py BOOTSTRAP TOPIC NAME [SETTING=VALUE...]: a consumer that prints its history, and ends with its input."""

import json
import os
import sys
from itertools import count
from select import select

from confluent_kafka import Consumer, KafkaException, TopicPartition


class Member:
    """confluent-kafka tells no generation."""

    def __init__(self, bootstrap, topic, name, *settings):
        self.topic = topic
        self.name = name
        self.done = {}
        config = {"bootstrap.servers": bootstrap, "group.id": topic, "auto.offset.reset": "earliest"}
        config |= {"enable.auto.commit": "false", **dict(setting.split("=") for setting in settings)}
        self.is_automatic = config["enable.auto.commit"] == "true"
        self.consumer = Consumer(config | ({"on_commit": self.on_commit} if self.is_automatic else {}))

    def note(self, outcome, function, value):
        event = {"process": self.name, "type": outcome, "f": function, "value": value, "group": self.topic}
        os.write(sys.stdout.fileno(), f"{json.dumps(event)}\n".encode())

    def key(self, partition):
        return f"{self.topic}-{partition}"

    def commit(self):
        if self.is_automatic or not self.done:
            return
        offsets = {self.key(partition): offset for partition, offset in self.done.items()}
        self.note("invoke", "commit", offsets)
        try:
            self.consumer.commit(
                offsets=[TopicPartition(self.topic, *pair) for pair in self.done.items()], asynchronous=False
            )
        except KafkaException:
            self.note("info", "commit", offsets)
        else:
            self.note("ok", "commit", offsets)
        self.done.clear()

    def on_commit(self, error, partitions):
        if offsets := {self.key(one.partition): one.offset for one in partitions if one.offset >= 0}:
            self.note("info" if error else "ok", "commit", offsets)

    def on_assign(self, _consumer, partitions):
        self.note("ok", "assigned", [self.key(one.partition) for one in partitions])

    def on_revoke(self, _consumer, partitions):
        self.commit()
        self.note("ok", "revoked", [self.key(one.partition) for one in partitions])

    def run(self):
        self.note("invoke", "subscribe", [self.topic])
        self.consumer.subscribe([self.topic], on_assign=self.on_assign, on_revoke=self.on_revoke)
        self.note("ok", "subscribe", [self.topic])
        for number in count():
            if select([sys.stdin], [], [], 0)[0]:
                break
            self.note("invoke", "poll", [["poll"]])
            message = self.consumer.poll(0.5)
            records = {}
            if message is not None and not message.error():
                records[self.key(message.partition())] = [[message.offset(), int(message.value())]]
                self.done[message.partition()] = message.offset() + 1
            self.note("ok", "poll", [["poll", records]])
            if number % 7 == 6:
                self.commit()
        self.note("invoke", "close", None)
        self.consumer.close()
        self.note("ok", "close", None)


if __name__ == "__main__":
    Member(*sys.argv[1:]).run()
