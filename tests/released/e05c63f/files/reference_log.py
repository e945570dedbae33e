from pathlib import Path
from model.log.batch import Batch, encode, records
from model.log.config import LogConfig
from model.log.file_disk import FileDisk
from model.log.partition_log import PartitionLog
from model.log.record import Record

log = PartitionLog.open(FileDisk(Path("data")), "orders-0", LogConfig(), now=0)
log.append_as_leader(encode(Batch(0, [Record(0, 0, b"key", b"value")])), leader_epoch=0, now=0)
log.flush()
print([record for data in log.read(0, bytes_max=1 << 20) for record in records(data)])
