"""Runs the reference cluster under faults. Begin with `scenario` and `simulation`; `logproof.simulator` has it all."""
