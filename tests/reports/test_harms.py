"""Each included counterexample begins with what has happened."""

from logproof.reports.gallery.variants import current_names
from logproof.specs.catalogue import find_spec
from logproof.specs.catalogue.harms import CAUSES
from logproof.specs.language.properties import properties
from tests.command_line import logproof


def test_each_property_of_the_gallery_has_a_harm():
    cases = [name.split("-") for name in current_names()]
    for spec, _, broken in cases:
        harms = {name.replace(" ", "_"): promise.harm for name, promise in properties(find_spec(spec)).items()}
        assert harms[broken], f'end the docstring of {broken} with a paragraph "Harm: ..."'
    assert {variant for _, variant, _ in cases} >= CAUSES.keys()


def test_a_violated_refinement_begins_with_its_harm():
    _, lines = logproof("replay", "exactly_once-late_commit-refines_processed_once")
    assert lines[0].startswith("An input is not processed exactly once")


def test_the_terminal_and_the_page_begin_with_the_harm_and_the_missing_rule(tmp_path):
    harm = "A leader has exposed a record to consumers, but a member of the ISR, which may be elected, lacks it."
    page = tmp_path / "page.html"
    _, lines = logproof("replay", "replication-kip_279-strong_isr", "--html", str(page))
    assert " ".join(lines).startswith(f"{harm} {CAUSES['kip_279']}")
    assert f"<h1>{harm}</h1>" in page.read_text(encoding="utf-8")
