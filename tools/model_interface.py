"""A plugin of mypy that refuses each use of the model by the checkers that `@interface` does not declare."""

from __future__ import annotations

import re
from collections.abc import Callable
from functools import partial
from typing import Final

from mypy.errorcodes import ErrorCode
from mypy.nodes import CallExpr, Context, MemberExpr, StrExpr, TypeInfo
from mypy.plugin import AttributeContext, CheckerPluginInterface, ClassDefContext, MethodSigContext, Plugin
from mypy.types import FunctionLike, Instance, Type, TypeVarType, UnionType, get_proper_type

UNDECLARED: Final = ErrorCode("undeclared", "The checkers use only the declared interface of the model", "General")
MODEL: Final = "logproof.model."
DECLARATIONS: Final = "logproof.model.declarations.interface"
OPEN_BASES: Final = ("builtins.BaseException", "logproof.model.declarations.hooks.Hooks")
CHECKERS: Final = re.compile(r"(^|/)checkers/(?!(prove|assignors)/proofs/)")
"""The proofs of the model's code are about its inside."""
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
    """Why a file of the checkers may not use this member, if so."""
    owner = component.get_containing_type_info(name)
    if owner is None or not owner.fullname.startswith(MODEL) or is_open(owner) or name == "state":
        return None
    kinds = {base.metadata.get("interface", {}).get(name) for base in component.mro} - {None}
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
    if not CHECKERS.search(api.path):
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


class ModelInterface(Plugin):
    """The hooks. mypy asks for each by the full name of what is used."""

    def get_class_decorator_hook(self, fullname: str) -> Callable[[ClassDefContext], None] | None:
        return record_interface if fullname.startswith(DECLARATIONS) else None

    def get_attribute_hook(self, fullname: str) -> Callable[[AttributeContext], Type] | None:
        return partial(check_attribute, fullname.rpartition(".")[2]) if fullname.startswith(MODEL) else None

    def get_method_signature_hook(self, fullname: str) -> Callable[[MethodSigContext], FunctionLike] | None:
        return partial(check_call, fullname.rpartition(".")[2]) if fullname.startswith("logproof.") else None


def plugin(_version: str) -> type[Plugin]:
    return ModelInterface
