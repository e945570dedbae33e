"""The fixture `nodes`: the user's asyncio programs as nodes of a simulated network, under the simulator's faults.

All nodes share the event loop of a run. A context variable tells to which `process` a callback belongs. `connections`
carries their bytes, `disks` knows what they have flushed, `faults` interprets the schedules, `aiming` and
`group_plans` aim the default faults. A test gets the class in `fixture`.
"""
