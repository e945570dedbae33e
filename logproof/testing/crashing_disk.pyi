from logproof.systems.crashing_disk.fixture import CrashingDisk as CrashingDisk
