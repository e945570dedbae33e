"""How the model declares its settings and its injected bugs. The checkers derive their tables from these."""
