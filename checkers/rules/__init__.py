"""What the checks of the reference examine for each clause: one module of properties for each area.

A property names its clause, the assumptions that excuse a case (`unless`), and a bug that violates it (`control`).
A rule that is too narrow to be evidence names only its guarantee, and says in `supports` which clause or setting a
user would call broken. If there is none, it is no rule, but a convention (`checkers.results.conventions`).
A rule about time states a bound (`checkers.results.time_bounds`).
"""
