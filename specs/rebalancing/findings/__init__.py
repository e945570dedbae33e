"""The specs of groups that each explain a finding or a published bug."""
