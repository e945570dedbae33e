"""Runs unmodified Java programs as simulated processes.

`agent/` has the Java that does it. Its package `rewriting` redirects the calls that reach time, threads, chance and the
network to the hooks of `simulation`, in the JDK and in each class of a program; `classfile` reads and writes those
classes. `agent_build` compiles all that, `command` reads a command line of `java`, and `host` runs the JVM.
In a `world`, the processes are also servers, and connect to each other.
"""
