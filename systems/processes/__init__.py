"""The fixture `processes`: any programs as the nodes of a replicated log, under the simulator's faults in real time.

`systems/faults/` has the processes, their proxies and the schedule. Here, `clients` write and read, `history` has
their steps, `unread` looks for records that all reads skip, `timeline` merges all steps with the faults, `seeds` says
which runs a test gets, and `fixture` is what a test gets.
"""
