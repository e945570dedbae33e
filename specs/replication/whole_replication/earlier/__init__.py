"""The actions that earlier releases had, for their traces, classes and counterexamples. `changes` lists them."""
