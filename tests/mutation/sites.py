"""The places in a module that can be mutated, and how to change one in the running process.

A site is a simple statement or a condition, inside a function. Changing a site compiles its module
again and gives the new code to the functions that exist, so nothing is imported a second time.
"""

from __future__ import annotations

import ast
import collections
import gc
import re
import warnings
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from types import CodeType, FunctionType

from mutation.areas import ROOT

FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef)
STATEMENTS = (
    *(ast.Assign, ast.AnnAssign, ast.AugAssign, ast.Delete, ast.Expr),
    *(ast.Return, ast.Break, ast.Continue),
)
LOGGING = re.compile(r"_?(log|logger|LOG|LOGGER)\.\w+\(")


@dataclass(frozen=True)
class Site:
    function: str
    node: ast.stmt | ast.expr
    parent: ast.AST


def sites_of(node: ast.AST, name: str = "", in_function: bool = False) -> Iterator[Site]:
    """Every site in the order of the source. Errors, assertions and logging are not sites."""
    for child in ast.iter_child_nodes(node):
        if isinstance(child, (*FUNCTIONS, ast.ClassDef)):
            inner = name if in_function else f"{name}.{child.name}".lstrip(".")
            yield from sites_of(child, inner, in_function or isinstance(child, FUNCTIONS))
        elif isinstance(child, STATEMENTS):
            is_docstring = isinstance(child, ast.Expr) and isinstance(child.value, ast.Constant)
            if in_function and not is_docstring and not _logs(child):
                yield Site(name, child, node)
        elif isinstance(child, ast.expr):
            heads = (getattr(node, field, None) for field in ("test", "guard", "iter"))
            if in_function and child in heads and not _only_logs(node):
                yield Site(name, child, node)
        elif not isinstance(child, ast.Raise | ast.Assert):
            yield from sites_of(child, name, in_function)


def _logs(statement: ast.AST) -> bool:
    return isinstance(statement, ast.Expr) and bool(LOGGING.match(ast.unparse(statement)))


def _only_logs(block: ast.AST) -> bool:
    return isinstance(block, ast.If) and all(map(_logs, block.body + block.orelse))


class LoadedSource:
    """The functions of some imported modules, whose sites can be changed."""

    def __init__(self, paths: Iterable[str]) -> None:
        self._texts = {path: (ROOT / path).read_text(encoding="utf-8") for path in paths}
        self._functions = collections.defaultdict(list)
        gc.unfreeze()  # Otherwise `get_objects` leaves out what was imported.
        for each in gc.get_objects():
            if type(each) is FunctionType and each.__code__.co_name.isidentifier():
                self._functions[each.__code__.co_filename].append(each)
        gc.freeze()

    def change(self, path: str, changes: dict[int, Callable[[ast.AST], ast.AST]]) -> None:
        """Replace the sites of these numbers by what their functions make of them."""
        tree, file = ast.parse(self._texts[path]), str(ROOT / path)
        sites = list(sites_of(tree))
        for number, change in changes.items():
            old, parent = sites[number].node, sites[number].parent
            new = change(old)
            for field, value in ast.iter_fields(parent):
                if value is old:
                    setattr(parent, field, new)
                elif isinstance(value, list) and old in value:
                    value[value.index(old)] = new
        module = compile(ast.fix_missing_locations(tree), file, "exec", dont_inherit=True)
        codes = {(code.co_qualname, code.co_firstlineno): code for code in _codes_in(module)}
        if not self._functions[file]:
            raise LookupError(f"this process has not imported {file}")
        for function in self._functions[file]:
            old_code = function.__code__
            code = codes.get((old_code.co_qualname, old_code.co_firstlineno))
            # A closure that was made at the import cannot get code that needs other variables.
            if code is not None and code.co_freevars == old_code.co_freevars:
                # Python warns if the mutant has taken a generator's only `yield`.
                with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
                    function.__code__ = code


def _codes_in(code: CodeType) -> Iterator[CodeType]:
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield constant
            yield from _codes_in(constant)
