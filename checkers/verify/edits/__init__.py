"""Advice after an edit of the model: what its runs have not tested, and what fails when its limits are small."""
