"""From a failing run to the few events that explain it."""
