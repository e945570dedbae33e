"""ISR replication with leader epochs (KIP-101, KIP-279, KIP-320, KIP-966).

The main spec is `kraft.whole_protocol`, called `whole_replication`: it is explored, proved, and followed by the
reference. That file lists all its actions and properties. Read `kraft.protocol` next, which has leaders and followers.

- `protocol`: a small spec without messages, to learn the idea. `ablations` lists what goes wrong without each guard.
- `contract`: what any implementation must do, with an ISR or with majorities. Check traces of your own code against it.
- `alter_partition`: asynchronous changes of the ISR (KIP-497).
"""
