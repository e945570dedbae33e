"""Argument of `run`: at_least_once or exactly_once."""

import os

import faust

servers = os.environ["KAFKA_BOOTSTRAP_SERVERS"].split(",")
app = faust.App(
    "app",
    broker=[f"kafka://{server}" for server in servers],
    processing_guarantee=os.environ["GUARANTEE"],
    datadir=f"{os.environ['LOGPROOF_DIRECTORY']}/data{os.environ['LOGPROOF_INSTANCE']}",
    web_enabled=False,
)
source, target = app.topic("in", key_type=bytes), app.topic("out")


@app.agent(source)
async def forward(stream):
    async for value in stream:
        await target.send(value=value)


app.main()
