"""The mutation operators. Each yields a node of a function, and what takes its place.

Source: the operators of PIT and mutmut; Petrovic and Ivankovic, State of Mutation Testing at Google, for what to skip.
"""

import ast
from collections import defaultdict
from copy import copy

COMPARISONS = {
    ast.Lt: ast.LtE, ast.LtE: ast.Lt, ast.Gt: ast.GtE, ast.GtE: ast.Gt, ast.Eq: ast.NotEq, ast.NotEq: ast.Eq,
    ast.In: ast.NotIn, ast.NotIn: ast.In, ast.Is: ast.IsNot, ast.IsNot: ast.Is,
}  # fmt: skip
OPPOSITES = {"min": "max", "max": "min", "any": "all", "all": "any"}
TYPES = {
    **dict.fromkeys(("offset", "watermark", "start", "end"), "offset"),
    **dict.fromkeys(("epoch", "generation"), "epoch"),
    **dict.fromkeys(("ms", "now", "timestamp"), "time"),
    **dict.fromkeys(("leader", "follower", "broker", "controller"), "node"),
    **dict.fromkeys(("bytes", "size", "position"), "bytes"),
    **dict.fromkeys(("owned", "assigned", "assignment", "revoking", "revocation"), "partitions"),
    **dict.fromkeys(("isr", "elr", "fenced"), "brokers"),
    "sequence": "sequence",
}
"""Most numbers are an `int`. So the last word of a name says which type it has."""


def changed(node, **fields):
    other = copy(node)
    vars(other).update(fields)
    return other


def conditions(node):
    """A branch is always or never taken, or a condition loses one of its parts."""
    if isinstance(node, ast.If | ast.IfExp):
        yield from ((node.test, ast.Constant(value)) for value in (True, False))
    elif isinstance(node, ast.comprehension):
        yield from ((test, ast.Constant(value=True)) for test in node.ifs)
    elif isinstance(node, ast.BoolOp):
        for left_out in node.values:
            rest = [value for value in node.values if value is not left_out]
            if not any(isinstance(part, ast.NamedExpr) for part in ast.walk(left_out)):
                yield node, changed(node, values=rest) if len(rest) > 1 else rest[0]


def comparisons(node):
    """A bound is included or excluded, a test is negated, or the other extreme is taken."""
    if isinstance(node, ast.Compare):
        for at, operator in enumerate(node.ops):
            yield node, changed(node, ops=[*node.ops[:at], COMPARISONS[type(operator)](), *node.ops[at + 1 :]])
    elif isinstance(node, ast.Call) and isinstance(node.func, ast.Name) and node.func.id in OPPOSITES:
        yield node, changed(node, func=ast.Name(OPPOSITES[node.func.id], ast.Load()))


def missing_values(node):
    """An empty value or 0 is taken for a missing one: `x is None` becomes `not x`."""
    match node:
        case ast.Compare(ops=[ast.Is() | ast.IsNot() as operator], comparators=[ast.Constant(value=None)]):
            is_empty = ast.UnaryOp(ast.Not(), node.left)
            yield node, is_empty if isinstance(operator, ast.Is) else ast.UnaryOp(ast.Not(), is_empty)


def off_by_one(node):
    """A sum, a difference or the step of a counter is one too large or too small."""
    if isinstance(node, ast.BinOp) and isinstance(node.op, ast.Add | ast.Sub):
        if isinstance(node.right, ast.Constant) and node.right.value == 1:
            yield node, node.left
        elif type_of(node.left) or type_of(node.right):
            yield node, ast.BinOp(node, ast.Add(), ast.Constant(1))
    elif isinstance(node, ast.Assign | ast.Return) and node.value is not None:
        is_number = isinstance(node.value, ast.Constant) and type(node.value.value) is int
        if is_number or type_of(node.value) in {"offset", "epoch", "sequence"}:
            yield node.value, ast.BinOp(node.value, ast.Add(), ast.Constant(1))


def dropped_statements(node):
    """A statement does nothing. One that gives a local name its value stays, since that would only crash."""
    is_call = isinstance(node, ast.Expr) and isinstance(node.value, ast.Call)
    is_exit = isinstance(node, ast.Break | ast.Continue | ast.Raise) or (
        isinstance(node, ast.Return) and not node.value
    )
    if (
        is_call
        or is_exit
        or isinstance(node, ast.AugAssign | ast.Delete)
        or (isinstance(node, ast.Assign) and isinstance(node.targets[0], ast.Attribute | ast.Subscript))
    ):
        yield node, ast.Pass()
    elif isinstance(node, ast.Assign) and isinstance(node.targets[0], ast.Tuple) and isinstance(node.value, ast.Tuple):
        targets = node.targets[0].elts
        for at, target in enumerate(targets):
            if isinstance(target, ast.Attribute | ast.Subscript):
                kept = [*targets[:at], ast.Name("_", ast.Store()), *targets[at + 1 :]]
                yield node, changed(node, targets=[ast.Tuple(kept, ast.Store())])


def type_of(node):
    name = node.id if isinstance(node, ast.Name) else node.attr if isinstance(node, ast.Attribute) else ""
    return None if isinstance(node, ast.Name) and name == "bytes" else TYPES.get(name.rpartition("_")[2])


def swapped_names(function):
    """A value is replaced by the last other one of its type that the function has read."""
    inner = {id(it.value) for it in ast.walk(function) if isinstance(it, ast.Attribute | ast.Subscript)}
    inner |= {id(it.func) for it in ast.walk(function) if isinstance(it, ast.Call)}
    read = [it for it in ast.walk(function) if type_of(it) and isinstance(it.ctx, ast.Load) and id(it) not in inner]
    scopes = inner_scopes(function)
    earlier = defaultdict(list)
    for node in sorted(read, key=lambda name: (name.lineno, name.col_offset)):
        others = [other for other in earlier[type_of(node)] if ast.dump(other) != ast.dump(node)]
        if others and scopes[id(others[-1])] <= scopes[id(node)]:
            yield node, others[-1]
        earlier[type_of(node)].append(node)


def inner_scopes(function):
    """The comprehensions and inner functions around each node. Outside of these, its name may not be defined."""
    scopes = defaultdict(set)
    for scope in ast.walk(function):
        if isinstance(scope, ast.FunctionDef | ast.Lambda) or hasattr(scope, "generators"):
            for node in ast.walk(scope):
                scopes[id(node)].add(id(scope))
    return scopes


OF_NODES = {
    "condition": conditions,
    "comparison": comparisons,
    "off by one": off_by_one,
    "drop": dropped_statements,
    "missing value": missing_values,
}


def mutations(function):
    """Each operator with a node and its replacement."""
    for node in ast.walk(function):
        for name, operator in OF_NODES.items():
            yield from ((name, *pair) for pair in operator(node))
    yield from (("swap", *pair) for pair in swapped_names(function))
