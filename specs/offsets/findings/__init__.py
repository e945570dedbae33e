"""The specs of offsets that each explain a finding or a published bug."""
