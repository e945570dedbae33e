from logproof.systems.traces.recorded_trace import RecordedTrace as RecordedTrace
