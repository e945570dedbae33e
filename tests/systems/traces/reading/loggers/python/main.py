"""Logs the steps on standard input with structlog or with python-json-logger. A list becomes a range or a set."""
# ruff: noqa: INP001 - a program, which no test imports

import json
import logging
import sys

import structlog
from pythonjsonlogger.json import JsonFormatter


def as_in_a_program(value):
    if not isinstance(value, list):
        return value
    return range(value[0], value[-1] + 1) if value and isinstance(value[0], int) else set(value)


structlog.configure([structlog.processors.TimeStamper("iso"), structlog.processors.JSONRenderer()])
handler = logging.StreamHandler()
handler.setFormatter(JsonFormatter(timestamp=True))
logging.basicConfig(level=logging.INFO, handlers=[handler])

for step in map(json.loads, sys.stdin):
    parameters = {name: as_in_a_program(value) for name, value in step["parameters"].items()}
    if sys.argv[1] == "structlog":
        structlog.get_logger().bind(**step["context"]).info(step["action"], **parameters)
    else:
        logging.getLogger("broker").info(step["action"], extra=step["context"] | parameters)
