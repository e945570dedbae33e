"""A plugin that fails a deep or real case whose assertions are all in loops, if it enters none of those loops.

Such a case has examined nothing: for example, it loops over the variants of a spec that has none. The test function is
traced only until it enters the first such loop.

Left out: assertions in other functions, comprehensions over nothing, and tests with a wrapper, such as Hypothesis'.
"""

import ast
import inspect
import re
import sys
import textwrap

import pytest

ASSERTING_CALL = re.compile(r"\bassert_\w+$|^pytest\.(raises|warns)$")


def is_assertion(node):
    return isinstance(node, ast.Assert) or (
        isinstance(node, ast.Call) and ASSERTING_CALL.search(ast.unparse(node.func))
    )


def loops_of_assertions(node, loop=None):
    """For each assertion, the innermost `for` around it, or None."""
    if is_assertion(node):
        yield loop
    for child in ast.iter_child_nodes(node):
        if isinstance(child, ast.FunctionDef | ast.AsyncFunctionDef):
            yield from (None for _ in loops_of_assertions(child))  # it has a frame of its own
        else:
            is_in_body = isinstance(node, ast.For) and child in node.body
            yield from loops_of_assertions(child, node if is_in_body else loop)


def lines_to_reach(function):
    """The lines in the loops with assertions. There are none if an assertion is outside of all loops."""
    lines, first_line = inspect.getsourcelines(function)
    (definition,) = ast.parse(textwrap.dedent("".join(lines))).body
    loops = list(loops_of_assertions(ast.increment_lineno(definition, first_line - 1)))
    if None in loops:
        return set()
    return {line for loop in loops for line in range(loop.body[0].lineno, loop.body[-1].end_lineno + 1)}


@pytest.hookimpl(wrapper=True)
def pytest_pyfunc_call(pyfuncitem):
    function = pyfuncitem.function
    is_long = pyfuncitem.get_closest_marker("deep") or pyfuncitem.get_closest_marker("real")
    is_wrapped = hasattr(function, "hypothesis") or hasattr(function, "__wrapped__")
    is_watched = is_long and not is_wrapped and "benchmark" not in pyfuncitem.fixturenames and sys.gettrace() is None
    lines = lines_to_reach(function) if is_watched else set()
    if not lines:
        return (yield)

    def watch(frame, _event, _value):
        if frame.f_code is not function.__code__:
            return None
        if frame.f_lineno in lines:
            sys.settrace(None)
            frame.f_trace = None
            return None
        return watch

    sys.settrace(watch)
    try:
        result = yield
        has_examined_nothing = sys.gettrace() is watch
    finally:
        sys.settrace(None)
    if has_examined_nothing:
        pytest.fail("this case has examined nothing: it has entered no loop that has an assertion", pytrace=False)
    return result
