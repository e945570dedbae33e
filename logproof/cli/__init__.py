"""The command line. Each command is a module with the same name."""
