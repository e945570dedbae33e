"""The verdict of a run, as a test gets it. Only an assertion about it accepts a violation, and printing it does not."""

from collections.abc import Callable
from typing import Self, cast

from logproof.checkers.host.asserted import is_asserted
from logproof.checkers.results.verdict import VerdictName


class SeenVerdict(str):
    """The name of a verdict. It is that text in every way, except that only "holds" is true."""

    __slots__ = ("_expect",)
    _expect: Callable[[], None]

    def __new__(cls, name: str, expect: Callable[[], None]) -> Self:
        verdict = super().__new__(cls, name)
        verdict._expect = expect
        return verdict

    def __bool__(self) -> bool:
        self._note_use()
        return str(self) == "holds"

    def __eq__(self, other: object) -> bool:
        self._note_use()
        return super().__eq__(other)

    def __ne__(self, other: object) -> bool:
        self._note_use()
        return super().__ne__(other)

    __hash__ = str.__hash__

    def __reduce__(self) -> tuple[type[str], tuple[str]]:
        return str, (str(self),)

    def _note_use(self) -> None:
        if is_asserted():
            self._expect()


def seen_verdict(name: VerdictName, expect: Callable[[], None]) -> VerdictName:
    """`expect` is called once the test reads the verdict within an assertion, now or later."""
    if is_asserted():
        expect()
    return cast("VerdictName", SeenVerdict(name, expect))
