"""The page of the Python API, from signatures, docstrings and the examples in tests/test_api_examples.py."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator, Sequence
from functools import cache
from importlib import import_module
from importlib.util import find_spec
from inspect import cleandoc
from itertools import pairwise
from pathlib import Path

from logproof.specs import language

from .tables import anchored, table

EXAMPLES = Path(__file__).parents[2] / "tests" / "test_api_examples.py"
ENTRY_POINTS = {
    "Check a spec": "Spec assert_holds explore assert_proved replay",
    "Check a history or a trace": "check_history check_trace",
    "Check your code": "assert_in_step state_machine program_adapter assert_assignor_holds assert_app_holds",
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
def source_of(module: str) -> ast.Module:
    found = find_spec(module)
    if found is None or found.origin is None:
        raise ModuleNotFoundError(module)
    stub = Path(found.origin).with_suffix(".pyi")
    return ast.parse((stub if stub.exists() else Path(found.origin)).read_bytes())


def definitions_in(body: Sequence[ast.stmt]) -> Iterator[tuple[str, ast.stmt, str]]:
    """Each function, class and variable, with its docstring."""
    for node, after in pairwise([*body, None]):
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
            yield node.name, node, ast.get_docstring(node) or ""
        elif isinstance(node, ast.Assign | ast.AnnAssign):
            text = after.value.value if isinstance(after, ast.Expr) and isinstance(after.value, ast.Constant) else ""
            target = node.target if isinstance(node, ast.AnnAssign) else node.targets[0]
            yield ast.unparse(target), node, cleandoc(str(text))


def find_definition(module: str, name: str) -> tuple[ast.stmt, str]:
    """Follows imports, and `name = decorator(function)`. Of overloads, the last one counts."""
    if found := [definition[1:] for definition in definitions_in(source_of(module).body) if definition[0] == name]:
        match found[-1]:
            case ast.Assign(value=ast.Call(args=[ast.Name(id=decorated)])), "":
                return find_definition(module, decorated)
        return found[-1]
    imports = (node for node in ast.walk(source_of(module)) if isinstance(node, ast.ImportFrom))
    return next(
        find_definition(str(statement.module), one.name)
        for statement in imports
        for one in statement.names
        if name == (one.asname or one.name)
    )


def declaration_of(node: ast.stmt) -> str:
    """A variable or a field, with its plain default in place of `field(...)` or `setting(...)`."""
    declaration, is_setting, _ = ast.unparse(node).partition(" = setting(")
    if is_setting and isinstance(node, ast.AnnAssign) and isinstance(node.value, ast.Call):
        return f"{declaration} = {ast.unparse(node.value.args[0])}"
    declaration, is_field, _ = ast.unparse(node).partition(" = field(")
    call = node.value if is_field and isinstance(node, ast.AnnAssign) else None
    options = (
        {keyword.arg: ast.unparse(keyword.value) for keyword in call.keywords} if isinstance(call, ast.Call) else {}
    )
    if "default_factory" in options:
        return f"{declaration} = {options['default_factory']}()"
    return f"{declaration} = {options['default']}" if "default" in options else declaration


def wrap_signature(signature: str) -> str:
    """Give each parameter of a long signature its own line."""
    if len(signature) <= 100:
        return signature
    new_line = "\n" + " " * 8
    return re.sub(r", (?=\*|\w+:)", f",{new_line}", signature.replace("(", f"({new_line}", 1))


def signature_of(node: ast.stmt) -> str:
    if isinstance(node, ast.ClassDef):
        return f"class {node.name}{constructor_of(node)}"
    if not isinstance(node, ast.FunctionDef):
        return declaration_of(node)
    parameters = re.sub(r"^(self|cls)(, )?", "", ast.unparse(node.args))
    is_property = any("property" in ast.unparse(decorator) for decorator in node.decorator_list)
    returns = f"{': ' if is_property else ' -> '}{ast.unparse(node.returns)}" if node.returns else ""
    return node.name + returns if is_property else f"{node.name}({parameters}){returns}"


def constructor_of(node: ast.ClassDef) -> str:
    """The parameters of `__init__`, or else the fields."""
    if node.name in WITHOUT_CONSTRUCTOR:
        return ""
    members = {name: member for name, member, _ in definitions_in(node.body)}
    if "__init__" in members:
        return signature_of(members["__init__"]).removeprefix("__init__").removesuffix(" -> None")
    positional: list[str] = []
    keywords: list[str] = []
    for name, member in members.items():
        source = ast.unparse(member)
        if isinstance(member, ast.AnnAssign) and name[0] != "_" and not re.search("ClassVar|init=False", source):
            (keywords if "kw_only=True" in source else positional).append(declaration_of(member))
    if "Action" in map(ast.unparse, node.bases):
        keywords.append("when: Trigger = At(0)")
    parameters = ", ".join([*positional, "*", *keywords] if keywords else positional)
    return parameters and f"({parameters})"


def describe_members(node: ast.ClassDef) -> Iterator[str]:
    wanted = ONLY_MEMBERS.get(node.name)
    for name, member, text in definitions_in(node.body):
        is_public = name == "__init__" or not name.startswith("_")
        if text and is_public and (wanted is None or name in wanted.split()):
            label = "The constructor" if name == "__init__" else f"`{signature_of(member)}`"
            yield f"- {label}: {' '.join(text.split())}"


def describe_name(module: str, name: str) -> Iterator[str]:
    node, text = find_definition(module, name)
    assert text, f"{name} needs a docstring"
    yield f"### {name}\n\n    {wrap_signature(signature_of(node))}"
    prose, *sections = re.split(r"\n\n(?=(?:Args|Returns|Raises|Example):\n)", text)
    yield prose
    yield from (section.replace(":\n", ":\n\n", 1) for section in sections)
    if isinstance(node, ast.ClassDef) and (members := list(describe_members(node))):
        yield "\n".join(members)


def example_of(name: str) -> str:
    source = EXAMPLES.read_text(encoding="utf-8")
    nodes = {name: node for name, node, _ in definitions_in(ast.parse(source).body)}
    snake_case = re.sub(r"\B(?=[A-Z])", "_", name).lower()
    example = nodes.get(f"test_{snake_case}") or nodes[f"show_{snake_case}"]
    parts = []
    for node in (*(nodes[shown] for shown in SHOWN_BEFORE.get(name, ())), example):
        first = min(part.lineno for part in (node, *getattr(node, "decorator_list", ())))
        parts.append("\n".join(source.splitlines()[first - 1 : node.end_lineno]))
    code = "\n\n\n".join(parts).replace("def show_", "def test_")
    return f"Example:\n\n```python\n{code}\n```"


def further_names() -> Iterator[tuple[str, str, list[str]]]:
    """The title, the module and the names of each section after the entry points."""
    done = LEFT_OUT.union(*map(str.split, ENTRY_POINTS.values()))
    for title, module, names in (
        ("The parts of a scenario", "logproof.simulator", import_module("logproof.simulator").__all__),
        ("The parts of a spec", "logproof", language.__all__),
        ("Options, results and errors", "logproof", import_module("logproof").__all__),
    ):
        yield title, module, sorted(sorted(set(names) - done), key=str.lower)
        done.update(names)


def index_of_api() -> Iterator[str]:
    rows = []
    for name in " ".join(ENTRY_POINTS.values()).split():
        module = MODULES.get(name, "logproof")
        _, docstring = find_definition(module, name)
        rows.append((anchored(name), f"`{module}`", docstring.splitlines()[0]))
    yield "## The entry points"
    yield table(("name", "module", ""), rows)
    for title, module, names in further_names():
        yield f"## {title}"
        yield f"From `{module}`: `{'`, `'.join(names)}`."


def describe_api() -> Iterator[str]:
    for title, entry_points in ENTRY_POINTS.items():
        yield f"## {title}"
        for name in entry_points.split():
            paragraphs = list(describe_name(MODULES.get(name, "logproof"), name))
            yield from paragraphs
            if not any(paragraph.startswith("Example:") for paragraph in paragraphs):
                yield example_of(name)
    for title, module, names in further_names():
        yield f"## {title}"
        for name in names:
            yield from describe_name(module, name)
