"""Writes docs/reference/api.md from signatures, docstrings and the examples in tests/test_api_examples.py."""

import ast
import re
from functools import cache
from importlib import import_module
from importlib.util import find_spec
from inspect import cleandoc
from itertools import pairwise
from pathlib import Path

from logproof.specs import language

EXAMPLES = Path(__file__).with_name("test_api_examples.py")
ENTRY_POINTS = {
    "Check a spec": "Spec assert_holds explore assert_proved replay",
    "Check a history or a trace": "check_history check_trace",
    "Check your code": "assert_in_step state_machine assert_assignor_holds assert_app_holds",
    "Fixtures and clusters for tests": "RecordedHistory RecordedTrace Nodes CrashingDisk KafkaCluster KafkaContainer",
    "Simulate a cluster": "start_cluster Simulation",
}
"""The sections whose names each need an example."""
MODULES = {
    "KafkaCluster": "logproof.testing.kafka_cluster",
    "CrashingDisk": "logproof.testing.crashing_disk",
    "RecordedTrace": "logproof.testing.recorded_trace",
    "Nodes": "logproof.testing.nodes.fixture",
    "Simulation": "logproof.simulator",
    "start_cluster": "logproof.simulator",
}
SHOWN_BEFORE = {"Spec": ("State", "append", "never_shrinks", "SPEC"), "assert_in_step": ("ListAdapter",)}
LEFT_OUT = {
    "Ablation", "BagOf", "Bound", "Domain", "Expression", "FieldType", "Finding", "Items", "Nested", "Operand",
    "Predicate", "SeqOf", "evaluate", "ALL_CHECKS", "WITHOUT_SPECS",
}  # fmt: skip
"""Names that users don't call."""
ONLY_MEMBERS = {
    "CheckResult": "verdict forbidden scope account cores weaker_models",
    "DeliverLate": "",
    "Record": "",
    "RecordedHistory": "call observe record check assert_linearizable assert_no save",
    "RecordedTrace": "step assert_follows save",
    "Nodes": "start inject apply heal assert_no_exceptions",
    "Simulation": "__init__ now cluster apply run_for run_events run_until run end_faults heal violation verdict "
    "messages history group_history",
}
"""For the classes that also serve logproof's engines, the members that users need."""
WITHOUT_CONSTRUCTOR = {
    "CheckResult", "CrashingDisk", "Exploration", "Messages", "Nodes", "Record", "RecordedHistory", "RecordedTrace",
    "ScriptedCluster", "TraceResult",
}  # fmt: skip
"""Users don't call the constructors of these classes."""


@cache
def source_of(module):
    return ast.parse(Path(find_spec(module).origin).read_bytes())


def definitions_in(body):
    """Each function, class and variable, with its docstring."""
    for node, after in pairwise([*body, None]):
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
            yield node.name, node, ast.get_docstring(node) or ""
        elif isinstance(node, ast.Assign | ast.AnnAssign):
            has_text = isinstance(after, ast.Expr) and isinstance(after.value, ast.Constant)
            target = node.target if isinstance(node, ast.AnnAssign) else node.targets[0]
            yield ast.unparse(target), node, cleandoc(after.value.value) if has_text else ""


def find_definition(module, name):
    """Follows imports. Of overloads, the last one counts."""
    if found := [it[1:] for it in definitions_in(source_of(module).body) if it[0] == name]:
        return found[-1]
    imports = (it for it in ast.walk(source_of(module)) if isinstance(it, ast.ImportFrom))
    return next(
        find_definition(it.module, one.name) for it in imports for one in it.names if name == (one.asname or one.name)
    )


def declaration_of(node):
    """A variable or a field, with its plain default in place of `field(...)`."""
    declaration, is_field, _ = ast.unparse(node).partition(" = field(")
    options = {it.arg: ast.unparse(it.value) for it in node.value.keywords} if is_field else {}
    if "default_factory" in options:
        return f"{declaration} = {options['default_factory']}()"
    return f"{declaration} = {options['default']}" if "default" in options else declaration


def wrap_signature(signature):
    """Give each parameter of a long signature its own line."""
    if len(signature) <= 100:
        return signature
    new_line = "\n" + " " * 8
    return re.sub(r", (?=\*|\w+:)", f",{new_line}", signature.replace("(", f"({new_line}", 1))


def signature_of(node):
    if isinstance(node, ast.ClassDef):
        return f"class {node.name}{constructor_of(node)}"
    if not isinstance(node, ast.FunctionDef):
        return declaration_of(node)
    parameters = re.sub(r"^(self|cls)(, )?", "", ast.unparse(node.args))
    is_property = any("property" in ast.unparse(it) for it in node.decorator_list)
    returns = f"{': ' if is_property else ' -> '}{ast.unparse(node.returns)}" if node.returns else ""
    return node.name + f"({parameters})" * (not is_property) + returns


def constructor_of(node):
    """The parameters of `__init__`, or else the fields."""
    if node.name in WITHOUT_CONSTRUCTOR:
        return ""
    members = {name: member for name, member, _ in definitions_in(node.body)}
    if "__init__" in members:
        return signature_of(members["__init__"]).removeprefix("__init__").removesuffix(" -> None")
    positional, keywords = [], []
    for name, member in members.items():
        source = ast.unparse(member)
        if isinstance(member, ast.AnnAssign) and name[0] != "_" and not re.search("ClassVar|init=False", source):
            (keywords if "kw_only=True" in source else positional).append(declaration_of(member))
    if "Action" in map(ast.unparse, node.bases):
        keywords.append("when: Trigger = At(0)")
    parameters = ", ".join([*positional, "*", *keywords] if keywords else positional)
    return parameters and f"({parameters})"


def describe_members(node):
    wanted = ONLY_MEMBERS.get(node.name)
    for name, member, text in definitions_in(node.body):
        is_public = name == "__init__" or not name.startswith("_")
        if text and is_public and (wanted is None or name in wanted.split()):
            label = "The constructor" if name == "__init__" else f"`{signature_of(member)}`"
            yield f"- {label}: {' '.join(text.split())}"


def describe_name(module, name):
    node, text = find_definition(module, name)
    assert text, f"{name} needs a docstring"
    yield f"### {name}\n\n    {wrap_signature(signature_of(node))}"
    prose, *sections = re.split(r"\n\n(?=(?:Args|Returns|Raises|Example):\n)", text)
    yield prose
    yield from (it.replace(":\n", ":\n\n", 1) for it in sections)
    if isinstance(node, ast.ClassDef) and (members := list(describe_members(node))):
        yield "\n".join(members)


def example_of(name):
    source = EXAMPLES.read_text(encoding="utf-8")
    nodes = {name: node for name, node, _ in definitions_in(ast.parse(source).body)}
    snake_case = re.sub(r"\B(?=[A-Z])", "_", name).lower()
    example = nodes.get(f"test_{snake_case}") or nodes[f"show_{snake_case}"]
    parts = []
    for node in (*map(nodes.get, SHOWN_BEFORE.get(name, ())), example):
        first = min(it.lineno for it in (node, *getattr(node, "decorator_list", ())))
        parts.append("\n".join(source.splitlines()[first - 1 : node.end_lineno]))
    code = "\n\n\n".join(parts).replace("def show_", "def test_")
    return f"Example:\n\n```python\n{code}\n```"


def describe_api():
    done = set(LEFT_OUT)
    for title, names in ENTRY_POINTS.items():
        yield f"## {title}"
        for name in names.split():
            paragraphs = list(describe_name(MODULES.get(name, "logproof"), name))
            yield from paragraphs
            if not any(it.startswith("Example:") for it in paragraphs):
                yield example_of(name)
            done.add(name)
    for title, module, names in (
        ("The parts of a scenario", "logproof.simulator", import_module("logproof.simulator").__all__),
        ("The parts of a spec", "logproof", language.__all__),
        ("Options, results and errors", "logproof", import_module("logproof").__all__),
    ):
        yield f"## {title}"
        for name in sorted(sorted(set(names) - done), key=str.lower):
            yield from describe_name(module, name)
        done.update(names)
