"""ISR replication with leader epochs (KIP-101, KIP-279, KIP-320, KIP-966).

The main spec is `whole_replication`: it is explored, proved, and followed by the reference. Read its docstring first.

- `small`: `isr` has no messages, to learn the idea. `alter_partition` is about changes of the ISR alone (KIP-497). The
  others take some actions of the main spec, for unclean elections, reads, progress and changing settings.
- `contract`: what any implementation must do, with an ISR or with majorities. Check traces of your own code against it.
- `findings`: the controller's record of a partition while an operator moves, configures and deletes it.
"""
