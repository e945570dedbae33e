"""A fuzzer of brokers with exact timers. After each event, it checks that no node has left anything undone."""
