"""How results are presented: drawings of counterexamples and histories, the gallery, and HTML pages."""
