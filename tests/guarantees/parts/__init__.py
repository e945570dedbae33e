"""Single parts of the model in written cases, for the rules that no spec states."""
