"""A user's class or program in step with a spec: `assert_in_step`, `state_machine` and `program_adapter`."""
