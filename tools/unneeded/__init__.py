"""A report for maintainers: the parts of the main specs that nothing needs. It has no verdict.

Such a part may follow from others, keep a search small, or mirror Kafka. Or a property is missing.
"""
