"""Opens the log that `reference_log.py` wrote with this release, and prints its records."""

import json
from pathlib import Path

from model.log.batch import records
from model.log.config import LogConfig
from model.log.file_disk import FileDisk
from model.log.partition_log import PartitionLog

log = PartitionLog.open(FileDisk(Path("log")), "orders-0", LogConfig(), now=0)
found = [record for data in log.read(0, bytes_max=1 << 20) for record in records(data)]
print(json.dumps({"records": [[record.offset, record.value.decode()] for record in found], "cut": log.repairs.cut_for}))
