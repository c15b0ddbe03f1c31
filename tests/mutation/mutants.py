"""The mutants of a module: mutmut's operators, and three that leave something out.

The mistakes that lose data are mostly omissions, which mutmut does not make: one half of a
condition, a whole `if`, or a statement. Its operators on strings are not used, so texts stay as
they are. Neither are those that put None for a value or an argument, because mypy refuses most of
their mutants, and the rest of a sample would be lost among them.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator

import libcst
from mutmut.mutation.mutators import mutation_operators

from mutation.sites import Site, sites_of

KINDS = ("number", "name", "assignment.augmented", "operator", "operator.unary", "keyword")
OPERATORS = [each for each in mutation_operators if each[1] in (*KINDS, "if_expression")]
EMPTY = libcst.Module([])


def mutants_of(source: str) -> Iterator[tuple[str, int, int, str, str]]:
    """For each mutant: its function, its site's number and line, and the site before and after."""
    for number, site in enumerate(sites_of(ast.parse(source))):
        before = ast.unparse(site.node)
        for after in dict.fromkeys([*_omissions(site, before), *_changes(before)]):
            yield site.function, number, site.node.lineno, before, after


def _omissions(site: Site, text: str) -> Iterator[str]:
    node = site.node
    if isinstance(node, ast.expr):
        if isinstance(site.parent, ast.If):
            yield "False"
    elif not site.function.endswith("__init__") and "super()" not in text:
        targets = node.targets if isinstance(node, ast.Assign) else [getattr(node, "target", None)]
        stores = any(isinstance(each, ast.Attribute | ast.Subscript) for each in targets)
        if stores or isinstance(node, ast.Expr | ast.Delete):
            yield "pass"


def _changes(text: str) -> Iterator[str]:
    root = libcst.parse_statement(text)
    for node in _nodes(root):
        changed = [
            each for kind, _, change in OPERATORS if isinstance(node, kind) for each in change(node)
        ]
        if isinstance(node, libcst.BooleanOperation):
            changed += [node.left, node.right]
        for each in changed:
            yield EMPTY.code_for_node(root.deep_replace(node, each)).strip()


def _nodes(node: libcst.CSTNode) -> Iterator[libcst.CSTNode]:
    if not isinstance(node, libcst.FormattedString | libcst.Annotation | libcst.SimpleWhitespace):
        yield node
        for child in node.children:
            yield from _nodes(child)
