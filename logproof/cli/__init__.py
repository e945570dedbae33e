"""The command line. Each command of the core is a module with the same name; `outer_tools` has the others."""
