"""A partition assignor that gives each subscriber of a topic a range of its partitions."""

SHARES_THE_REST = False


def assign(topics, members):
    result = {member: [] for member in members}
    for topic, count in topics.items():
        readers = sorted(m for m in members if topic in members[m].topics)
        share = count // len(readers)
        rest = count % len(readers) if SHARES_THE_REST else 0
        for i, member in enumerate(readers):
            start = i * share + min(i, rest)
            end = (i + 1) * share + min(i + 1, rest)
            result[member] += [(topic, p) for p in range(start, end)]
    return result
