"""What is not in the spec language is refused with its place; what is compiled is kept by content."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from types import FunctionType

import pytest

from logproof.checkers.compiler.specs.compile import compile_spec
from logproof.checkers.compiler.specs.renaming import symmetry_of
from logproof.checkers.compiler.specs.successors import Generator, Options
from logproof.checkers.compiler.translation.translate import Translator
from logproof.checkers.explore.explore import explore
from logproof.checkers.explore.options import SearchOptions
from logproof.checkers.host.cache_folder import cache_folder
from logproof.specs.language import SpecError, action
from logproof.specs.language.instance import Instance, at
from tests.checkers.compiler.translation.not_in_the_language import REFUSED
from tests.checkers.explore.injected import GAUGE, PLUS_100, POST, Gauge
from tests.checkers.explore.searches import replication
from tests.checkers.explore.single_states import SingleStates, plain_outcome


def twice(number: int, *, more: bool) -> int:
    """A function with an argument by name only."""
    return number * 2 if more else number


# ------------------------------------------------------------------------------------------------------------- refused


@pytest.mark.parametrize(("function", "why"), REFUSED, ids=lambda value: getattr(value, "__name__", ""))
def test_what_is_not_in_the_language_is_refused_with_its_place(function: FunctionType, why: str) -> None:
    with pytest.raises(SpecError) as caught:
        translated(function)
    code = function.__code__  # its first line is that of the decorator
    assert (
        str(caught.value).splitlines()[0] == f"{code.co_filename}:{code.co_firstlineno + 2}: {function.__name__}: {why}"
    )


def test_an_ablation_of_another_spec_is_refused() -> None:
    def stray(s: Gauge) -> bool:
        return PLUS_100 and s.level > 1

    with pytest.raises(SpecError, match="stray: ablation plus_100 is not among those of the spec"):
        translated(stray)


def test_a_local_may_not_take_a_name_that_translated_code_needs() -> None:
    def calls_plus(s: Gauge) -> bool:
        _plus = s.level + 1
        return _plus > 1

    with pytest.raises(SpecError, match="calls_plus: a local can't be called _plus"):
        translated(calls_plus)


def test_what_is_no_function_is_refused() -> None:
    with pytest.raises(SpecError, match="is not a plain function"):
        Translator({}, ()).name_of(print)


def translated(function: Callable[..., object]) -> str:
    """The source of a function and of all that it calls."""
    translator = Translator({}, ())
    translator.name_of(function)
    return "\n\n".join(translator.texts)


# ------------------------------------------------------------------------------------------------------------- allowed


def test_names_that_the_generated_module_has_itself_are_free_for_specs() -> None:
    text = Generator(at(replace(GAUGE, actions=(expand, pack, mix))), Options()).source()
    assert text.count("def expand(") == text.count("def pack(") == 1
    assert "def mix(" not in text
    instance = at(replace(GAUGE, actions=(expand, pack, mix), invariants=()))
    words = instance.encode(next(instance.initial_states()))
    assert plain_outcome(instance, words) == SingleStates(instance, Options()).outcome(words)


@action()
def expand(s: Gauge) -> bool:
    """Called as the engine's own function."""
    s.level = min(s.level + 1, 6)
    return True


@action()
def pack(s: Gauge) -> bool:
    """Called as the engine's own function."""
    s.level = 2
    return mix(s)


@action()
def mix(s: Gauge) -> bool:
    """Called as the engine's own function."""
    s.row[0] = 1
    return True


# ----------------------------------------------------------------------------------------------------- generated source


def test_the_source_is_the_same_every_time() -> None:
    for instance, again in ((replication(), replication()), (at(POST), at(POST))):
        for options in (Options(), Options(symmetry_of(instance.struct), refinements=True)):
            assert Generator(instance, options).source() == Generator(again, options).source()


def test_bounds_are_literals_and_ablations_are_bits() -> None:
    text = Generator(at(GAUGE, top=77), Options()).source()
    assert "77" in text
    assert "TOP" not in text
    assert "_flags >> 3 & 1" in text
    assert text == Generator(at(GAUGE, "plus_100", top=77), Options()).source()


# ------------------------------------------------------------------------------------------------------------ the cache


def variant_of_climb(by: int) -> Callable[..., bool]:
    """Two functions of one name whose bodies differ."""

    @action()
    def climb(s: Gauge) -> bool:
        if s.level >= 5:
            return False
        s.level = s.level + 1
        return True

    @action()
    def other(s: Gauge) -> bool:
        if s.level >= 5:
            return False
        s.level = s.level + 2
        return True

    other.__name__ = "climb"
    return climb if by == 1 else other


@pytest.fixture
def empty_cache(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A cache of its own. Nothing is compiled until a function is called."""
    monkeypatch.setenv("LOGPROOF_CACHE", str(tmp_path / "new" / "cache"))
    return tmp_path / "new" / "cache"


def module_of(instance: Instance) -> str:
    """The name under which machine code is kept."""
    return compile_spec(instance, Options()).module.name


def test_another_body_or_other_bounds_make_another_module() -> None:
    climbs = [replace(GAUGE, actions=(variant_of_climb(by),)) for by in (1, 1, 2)]
    names = [module_of(at(spec)) for spec in climbs]
    assert names[0] == names[1]
    assert len({*names, module_of(at(climbs[0], top=9))}) == 3


def test_a_variant_that_only_switches_guards_off_is_no_other_module() -> None:
    assert len({module_of(at(GAUGE, variant)) for variant in ("fixed", "plus_100", "asserts")}) == 1


def test_code_is_kept_in_the_cache_once_it_was_called(empty_cache: Path) -> None:
    instance = at(replace(GAUGE, name="kept"))
    explore(instance, SearchOptions(memory_bytes=1 << 24))
    assert list((empty_cache / module_of(instance)).glob("expand-*"))


def test_a_cache_that_cannot_be_written_is_replaced_by_a_temporary_one(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "file").write_text("")
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    for chosen in (tmp_path / "file", tmp_path / "file" / "below"):
        monkeypatch.setenv("LOGPROOF_CACHE", str(chosen))
        assert cache_folder().parent == tmp_path
        assert cache_folder() != tmp_path / "file"
    monkeypatch.delenv("LOGPROOF_CACHE")
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "file"))
    assert cache_folder().parent == tmp_path
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "home"))
    assert cache_folder() == tmp_path / "home" / "logproof"
