"""A proof follows only code that is known to treat a symbolic number as an int, wherever that code is kept."""

import runpy

import pytest

from logproof.systems.assignors.assignor_function.known_code import unknown_construct
from logproof.systems.assignors.assignor_function.named_numbers import numbers_in

HEAD = """
import collections, dataclasses, enum, functools, heapq, itertools, logging, math, numbers, operator, types, typing
def tells(count):
    return isinstance(count, int)
def harmless(count):
    return count + 1
"""


def assignor(folder, constants, body):
    (folder / "mine.py").write_text(f"{HEAD}{constants}\ndef assign(count):\n    {body}\n")
    return runpy.run_path(str(folder / "mine.py"))["assign"]


HIDING_PLACES = [
    ("T = frozendict(f=HELPER)", "return T['f'](count)"),
    ("T = types.MappingProxyType({'f': HELPER})", "return T['f'](count)"),
    ("T = types.SimpleNamespace(f=HELPER)", "return T.f(count)"),
    ("T = collections.deque([HELPER])", "return T[0](count)"),
    ("T = collections.ChainMap({'f': HELPER})", "return T['f'](count)"),
    ("T = collections.defaultdict(lambda: HELPER)", "return T[0](count)"),
    ("T = {HELPER: 1}", "return next(iter(T))(count)"),
    ("T = itertools.cycle([HELPER])", "return next(T)(count)"),
    ("T = {'f': HELPER}.get", "return T('f')(count)"),
    ("T = functools.partial(functools.cache(HELPER))", "return T(count)"),
    ("def T(): pass\nT.f = HELPER", "return T.f(count)"),
    ("class C:\n    __slots__ = 'f',\nT = C()\nT.f = HELPER", "return T.f(count)"),
    ("class C(list): pass\nT = C([HELPER])", "return T[0](count)"),
    ("class C:\n    __call__ = staticmethod(HELPER)", "return C()(count)"),
    ("class C(typing.NamedTuple):\n    f: object = HELPER", "return C().f(count)"),
    ("@dataclasses.dataclass\nclass C:\n    f: object = dataclasses.field(default_factory=lambda: HELPER)", "C().f(1)"),
    ("class C(enum.Enum):\n    A = (HELPER,)", "return C.A.value[0](count)"),
    ("M = types.ModuleType('m')\nM.f = HELPER\nT = [M]", "return T[0].f(count)"),
]


@pytest.mark.parametrize(("constants", "body"), HIDING_PLACES)
def test_a_helper_is_read_wherever_it_is_kept(tmp_path, constants, body):
    assert unknown_construct(assignor(tmp_path, constants.replace("HELPER", "harmless"), body)) is None
    found = unknown_construct(assignor(tmp_path, constants.replace("HELPER", "tells"), body))
    assert found == "mine.py:4 uses isinstance"


@pytest.mark.parametrize(
    ("constants", "body", "problem"),
    [
        ("is_a = isinstance", "return is_a(count, int)", "uses isinstance"),
        ("T = [type]", "return T[0](count) == int", "uses type"),
        ("", "return callable(count)", "uses callable"),
        ("", "return count.__class__", "uses __class__"),
        ("", "return operator.is_(count, 1)", "uses operator.is_"),
        ("", "return numbers.Integral", "uses the module numbers"),
        ("check = int.__instancecheck__", "return check(count)", "uses int.__instancecheck__"),
        ("f = functools.singledispatch(harmless)", "return f(count)", "uses functools.singledispatch"),
        ("", "import inspect", "uses the module inspect"),
        ("", "import not_loaded", "has an import"),
        ("", "return count is harmless", "tests for identity"),
        ("", "match count:\n        case int(): pass", "has the syntax MatchClass"),
        ("", "try: count.real\n    finally: pass", "may catch errors"),
        ("", "return t'{count}'", "has the syntax TemplateStr"),
        ("f = eval('lambda count: count')", "return f(count)", "is no plain function"),
        ("from numpy import isscalar", "return isscalar(count)", "uses"),
    ],
)
def test_what_is_not_known_stops_the_proof(tmp_path, constants, body, problem):
    assert problem in unknown_construct(assignor(tmp_path, constants, body))


@pytest.mark.parametrize(
    ("constants", "body"),
    [
        ("", "return any(n for n in range(count)), all(n for n in ()), tuple(n for n in ()), set(n for n in ())"),
        ("", "id = type = count\n    return id, type, count is not None"),
        ("", "return sorted([], key=operator.itemgetter(0)), math.ceil(count), heapq.nsmallest(1, [])"),
        ("from collections import Counter\nfrom heapq import heappush", "return Counter(), heappush"),
        ("LOG = logging.getLogger('mine')", "LOG.debug('%s', count)"),
        ("", "result: dict[type, int] = {}\n    raise ValueError(f'{result}')"),
        ("@dataclasses.dataclass(frozen=True, order=True, slots=True)\nclass C:\n    n: int = 0", "return C(count)"),
        ("C = collections.namedtuple('C', 'n')", "return C(count)._replace(n=1)"),
    ],
)
def test_ordinary_code_is_known(tmp_path, constants, body):
    assert unknown_construct(assignor(tmp_path, constants, body)) is None


@pytest.mark.parametrize(
    ("constants", "body"),
    [
        ("", "return count == 128"),
        ("", "return count == 2**7"),
        ("", "return count in (128,)"),
        ("LIMITS = frozendict(most=128)", "return count == LIMITS['most']"),
        ("def over(count, limit=128): return count > limit", "return over(count)"),
        ("class Limits:\n    MOST = 128", "return count == Limits.MOST"),
    ],
)
def test_a_small_number_is_found(tmp_path, constants, body):
    assert 128 in numbers_in(assignor(tmp_path, constants, body), str(tmp_path / "mine.py"))
