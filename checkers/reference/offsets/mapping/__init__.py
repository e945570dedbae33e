"""The committed offsets of groups, as journals of `specs.offsets.group_offsets`."""
