"""The fixture `history` advises keywords where the command advises options."""

import pytest

from logproof.testing.keywords import with_keywords


@pytest.mark.parametrize(
    ("advice", "expected"),
    [
        ("use --no-partial --ends-early.", "use partial=False, ends_early=True."),
        ("If it lacks seeks, use --missing seeks", 'If it lacks seeks, use missing="seeks"'),
        ("without --complete seeks,pauses: a doubt", 'without complete="seeks,pauses": a doubt'),
        ("use --partial --compacted a.b --compacted c-d.", 'use partial=True, compacted=["a.b", "c-d"].'),
        ("use --order-by times, or else --order-by lines", 'use order_by="times", or else order_by="lines"'),
        ("no --pipeline is named", "no pipeline= is named"),
        ("the topic my--partial, --partial-x and --idle", "the topic my--partial, --partial-x and --idle"),
    ],
)
def test_options_become_keywords(advice, expected):
    assert with_keywords(advice) == expected
