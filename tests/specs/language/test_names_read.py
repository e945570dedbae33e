"""`names_read` decodes bytecode itself. The module `dis` is its oracle, so a new Python can't change it unnoticed."""

import dis
import inspect
import re
from types import CodeType

import pytest

from logproof.checkers.compiler.translation import function_translator
from logproof.specs.language import composition
from logproof.specs.language.rebinding import names_read
from logproof.specs.replication.whole_replication import leader

MANY_NAMES = f"def many(a): return lambda: a.b + {' + '.join(f'name_{n}.part_{n}' for n in range(300))} + (lambda: a)()"


def names_by_dis(code):
    names, follows_a_name = [], False
    free = code.co_freevars
    for instruction in dis.get_instructions(code):
        kind, name = instruction.opname, instruction.argval
        if follows_a_name and kind == "LOAD_ATTR":
            names[-1] += (name,)
        elif re.fullmatch("LOAD.*_(GLOBALS?|NAME)", kind) or (re.fullmatch("LOAD.*_DEREF", kind) and name in free):
            names.append((name,))
            follows_a_name = True
        elif kind != "EXTENDED_ARG":
            follows_a_name = False
        if isinstance(name, CodeType):
            names += [path for path in names_by_dis(name) if path[0] not in code.co_cellvars]
    return tuple(names)


def with_inner(code):
    return [code, *(inner for one in code.co_consts if isinstance(one, CodeType) for inner in with_inner(one))]


@pytest.mark.parametrize("module", [leader, composition, function_translator, None])
def test_the_names_are_those_that_dis_shows(module):
    codes = with_inner(compile(MANY_NAMES if module is None else inspect.getsource(module), "", "exec"))
    assert any(map(names_read, codes))
    assert list(map(names_read, codes)) == list(map(names_by_dis, codes))
