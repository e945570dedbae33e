"""A plugin of mypy that refuses each use of the model from outside that the model does not declare.

`@interface` declares the members of a component, and `__all__` the names that may be imported from a module.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Callable, Iterator, Mapping
from functools import partial
from pathlib import Path
from typing import Final

from mypy.errorcodes import ErrorCode
from mypy.nodes import CallExpr, Context, MemberExpr, MypyFile, StrExpr, TypeInfo
from mypy.options import Options
from mypy.plugin import (
    AttributeContext,
    CheckerPluginInterface,
    ClassDefContext,
    FunctionSigContext,
    MethodSigContext,
    Plugin,
)
from mypy.types import FunctionLike, Instance, Type, TypeVarType, UnionType, get_proper_type

UNDECLARED: Final = ErrorCode("undeclared", "Other parts use only the declared interface of the model", "General")
MODEL: Final = "logproof.model."
DECLARATIONS: Final = "logproof.model.declarations.interface"
OPEN_BASES: Final = ("builtins.BaseException", "logproof.model.declarations.hooks.Hooks")
OUTSIDERS: Final = re.compile(r"(^|/)(checkers/(?!(prove|assignors)/proofs/)|systems/|reports/)")
"""The proofs of the model's code are about its inside."""
OPEN_MODULES: Final = re.compile(r"logproof\.model\.((declarations|theory)\..*|(.*\.)?(protocol|messages|\w*events))")
"""All their names may be imported, so they need no `__all__`."""
TOOLS: Final = re.compile(r"(^|/)systems/")
JUDGES: Final = re.compile(r"/checkers/(reference/(\w+/)?(mapping|checks|end_to_end)|simulator/story)/")


def record_interface(context: ClassDefContext) -> None:
    """Keep the declaration with the class, where it is also in mypy's cache."""
    declared = dict[str, str]()
    if isinstance(call := context.reason, CallExpr):
        for kind, names in zip(call.arg_names, call.args, strict=True):
            if kind is not None and isinstance(names, StrExpr):
                declared |= dict.fromkeys(names.value.split(), kind)
    context.cls.info.metadata["interface" if isinstance(call, CallExpr) else "envelope"] = declared


def is_open(owner: TypeInfo) -> bool:
    """Whether a class is a frozen value, a message, an error or an observer, and so has no inside."""
    is_frozen = owner.is_named_tuple or owner.is_enum or owner.metadata.get("dataclass", {}).get("frozen", False)
    return is_frozen or "envelope" in owner.metadata or any(map(owner.has_base, OPEN_BASES))


def problem_of(component: TypeInfo, name: str, path: str, *, is_assigned: bool) -> str | None:
    """Why a file outside the model may not use this member, if so."""
    owner = component.get_containing_type_info(name)
    if owner is None or not owner.fullname.startswith(MODEL) or is_open(owner) or name == "state":
        return None
    kinds = {base.metadata.get("interface", {}).get(name) for base in component.mro} - {None}
    if "for_tools" in kinds and TOOLS.search(path):
        return None
    kinds.discard("for_tools")
    if is_assigned and name != "observer":
        return f"{owner.name}.{name} is assigned outside the model; call an operation"
    if not kinds:
        return f"{owner.name}.{name} is not declared; read it from state(), or name it in @interface"
    if kinds & {"operations", "setup"} and JUDGES.search(path):
        return f"{owner.name}.{name} is an operation, which no judge may call"
    return None


def classes_of(receiver: Type) -> list[TypeInfo]:
    match get_proper_type(receiver):
        case Instance(type=component):
            return [component]
        case UnionType(items=items):
            return [component for item in items for component in classes_of(item)]
        case TypeVarType(upper_bound=bound):
            return classes_of(bound)
    return []


def check_use(api: CheckerPluginInterface, receiver: Type, name: str, place: Context, *, is_assigned: bool) -> None:
    if not OUTSIDERS.search(api.path):
        return
    for component in classes_of(receiver):
        if problem := problem_of(component, name, api.path, is_assigned=is_assigned):
            api.fail(problem, place, code=UNDECLARED)


def check_attribute(name: str, context: AttributeContext) -> Type:
    if isinstance(context.context, MemberExpr) and context.context.name == name:
        check_use(context.api, context.type, name, context.context, is_assigned=context.is_lvalue)
    return context.default_attr_type


def check_call(name: str, context: MethodSigContext) -> FunctionLike:
    call = context.context
    if isinstance(call, CallExpr) and isinstance(call.callee, MemberExpr) and call.callee.name == name:
        check_use(context.api, context.type, name, call.callee, is_assigned=False)
    return context.default_signature


def imported_names(source: str, is_module: Callable[[str], bool]) -> Iterator[tuple[str, str, int]]:
    """The module, the name and the line of all that a file takes from the model, also as `module.name`."""
    nodes = list(ast.walk(ast.parse(source))) if "logproof.model" in source else []
    modules = dict[str, str]()
    for node in nodes:
        if isinstance(node, ast.Import):
            modules |= {one.asname or one.name: one.name for one in node.names if one.name.startswith(MODEL)}
        elif isinstance(node, ast.ImportFrom) and f"{node.module}.".startswith(MODEL):
            for one in node.names:
                if is_module(name := f"{node.module}.{one.name}"):
                    modules[one.asname or one.name] = name
                else:
                    yield str(node.module), one.name, one.lineno
    if not modules:
        return
    for node in nodes:
        if isinstance(node, ast.Attribute) and (module := modules.get(ast.unparse(node.value))):
            yield module, node.attr, node.lineno


def import_problems(path: str, modules: Mapping[str, MypyFile]) -> Iterator[tuple[str, int]]:
    """The text and the line of each error."""
    for module, name, line in imported_names(Path(path).read_text(encoding="utf-8"), modules.__contains__):
        names = modules[module].names if module in modules else {}
        is_declared = OPEN_MODULES.fullmatch(module) or (
            "__all__" in names and name in names and names[name].module_public
        )
        if name in names and not is_declared:
            yield f"{module}.{name} is not declared; do without it, or name it in the __all__ of its module", line


class ModelInterface(Plugin):
    """The hooks. mypy asks for each by the full name of what is used."""

    def __init__(self, options: Options) -> None:
        super().__init__(options)
        self._import_problems = dict[str, list[tuple[str, int]]]()

    def check_imports(self, context: FunctionSigContext) -> FunctionLike:
        """Check the file of a call, since mypy has no hook for imports. It prints a repeated error once."""
        path = context.api.path
        if path not in self._import_problems:
            is_outside = OUTSIDERS.search(path)
            self._import_problems[path] = list(import_problems(path, self._modules or {})) if is_outside else []
        for problem, line in self._import_problems[path]:
            context.api.fail(problem, Context(line), code=UNDECLARED)
        return context.default_signature

    def get_function_signature_hook(self, fullname: str) -> Callable[[FunctionSigContext], FunctionLike] | None:
        return self.check_imports if fullname.startswith(("builtins.", "logproof.")) else None

    def get_class_decorator_hook(self, fullname: str) -> Callable[[ClassDefContext], None] | None:
        return record_interface if fullname.startswith(DECLARATIONS) else None

    def get_attribute_hook(self, fullname: str) -> Callable[[AttributeContext], Type] | None:
        return partial(check_attribute, fullname.rpartition(".")[2]) if fullname.startswith(MODEL) else None

    def get_method_signature_hook(self, fullname: str) -> Callable[[MethodSigContext], FunctionLike] | None:
        return partial(check_call, fullname.rpartition(".")[2]) if fullname.startswith("logproof.") else None


def plugin(_version: str) -> type[Plugin]:
    return ModelInterface
