"""The source uses the words of the glossary. Other words remain only where users or stored files have them."""

import re
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[1]
FOLDERS = ("checkers", "logproof", "model", "reports", "specs/language", "systems")
"""The specs are left out: counterexamples store their names, and a checkpoint needs their code unchanged."""
USUAL_WORDS = {
    "answer": "response, respond or result",
    "judg": "check, checker or oracle",
    "complain": "violation, problem or warning",
    "mutant": "injected bug",
    "planted": "injected",
    "excus": "expected, skipped or tolerated",
}
RELEASED = (
    r"""["'](answers?|complaint|judge|mutant|not_judged\w*)["']""",  # keys of JSON
    r'"\w*(_answer|answer_)\w*"',  # stored names of events, actions and properties
    r'"(lose|late|lost|miss an)[ -]answer"',  # names of faults and recipes
    r"answered_before_commit|any_answer_ends_leaving|coordinator_answers_while_loading",  # values of --bug
    r"lose_next_answer",
)
ALLOWED_IN = {
    "judg": ("logproof/testing/",),  # the parameter `judge` of `assert_survives`
    "answer": ("recipe", "cli/catalogue", "cli/model/", "cli/record", "scenarios/rebalances"),  # of users' questions
}


def unusual_words(path, text):
    """Yield the line number and the stem of each word that the glossary replaces."""
    lower = text.lower()
    for stem in USUAL_WORDS:
        if stem not in lower or any(part in path for part in ALLOWED_IN.get(stem, ())):
            continue
        for number, line in enumerate(lower.splitlines(), 1):
            if stem in line and stem in re.sub("|".join(RELEASED), "", line):
                yield number, stem


@pytest.mark.parametrize("folder", FOLDERS)
def test_the_source_uses_the_usual_words(folder):
    paths = [path.relative_to(ROOT) for path in (ROOT / folder).rglob("*.py") if "old_names" not in path.parts]
    problems = [
        f"{path}:{number}: write {USUAL_WORDS[stem]}"
        for path in paths
        for number, stem in unusual_words(path.as_posix(), (ROOT / path).read_text(encoding="utf-8"))
    ]
    assert paths
    assert problems == [], "\n".join(problems)


def test_a_released_key_does_not_hide_a_name_on_its_line():
    text = 'row["judge"] = checker\nrow["judge"] = SpecJudge()\n'
    assert list(unusual_words("model/new.py", text)) == [(2, "judg")]
