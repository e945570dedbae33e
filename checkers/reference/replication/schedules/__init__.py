"""Schedules for the reference cluster that come from its spec: covers of the state graph, and counterexamples."""
