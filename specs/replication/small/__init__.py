"""Smaller specs of replication. All but `isr` and `alter_partition` take the actions of the main spec."""
