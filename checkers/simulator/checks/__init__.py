"""What must hold in a run: specs that follow each step, rules, the histories of clients, and convergence."""
