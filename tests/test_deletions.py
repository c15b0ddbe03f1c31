"""Only a few functions destroy data, they take evidence, and the manual lists all evidence.

This reads names, not types. It finds a way around those functions that was written by mistake.
"""

import ast
import functools
import re
from pathlib import Path
from typing import NamedTuple

import pytest

from support.deleted_tables.destructions import GUARDED, MADE_ELSEWHERE

ROOT = Path(__file__).resolve().parent.parent
ANY_STEP = re.compile("|".join(each.step for each in GUARDED.values()))


class Part(NamedTuple):
    """A function, or another statement of a module or class."""

    module: str
    name: str
    steps: set[str]
    calls: set[str]
    takes: set[str]  # the words in its parameters' types

    def is_at(self, *places):
        return any(
            self.module.endswith(f"/{module}") and (not names or self.name in names)
            for module, *names in map(str.split, places)
        )


def last_name(node):
    return getattr(node, "attr", getattr(node, "id", ""))


def text_of(node):
    match node:
        case ast.Name():
            return node.id
        case ast.Attribute():
            return f"{last_name(node.value)}.{node.attr}"
        case ast.Constant(value=str()):
            return f"'{node.value}'"
        case ast.keyword(arg="status" | "destroyed" | "by_service"):
            return ast.unparse(node)
        case ast.Call(args=[first, *_]):
            return f"{last_name(node.func)}({last_name(first) or text_of(first)}"
        case ast.alias(asname=str()):
            return node.name
    return ""


def parts_of(module, tree):
    for top in tree.body:
        for each in top.body if isinstance(top, ast.ClassDef) else [top]:
            nodes = list(ast.walk(each))
            steps = set(filter(ANY_STEP.fullmatch, map(text_of, nodes)))
            calls = {last_name(it.func) for it in nodes if isinstance(it, ast.Call)}
            takes = ast.unparse(each.args) if steps and hasattr(each, "args") else ""
            yield Part(module, getattr(each, "name", ""), steps, calls, {*re.split(r"\W", takes)})


@functools.cache
def product():
    """Return all its parts, and each type of evidence with its module and its base."""
    parts, classes = [], []
    for path in ROOT.glob("[cno]*/stator_*/**/*.py"):
        module, tree = str(path.relative_to(ROOT).with_suffix("")), ast.parse(path.read_bytes())
        if "/generated/" not in module:
            parts += parts_of(module, tree)
            defined = (each for each in tree.body if isinstance(each, ast.ClassDef))
            classes += [(it.name, module, last_name(base)) for it in defined for base in it.bases]
    types, bases = {}, {"Evidence"}
    while found := {name: (module, base) for name, module, base in classes if base in bases}:
        types, bases = types | found, found.keys() - types.keys()
    return parts, types


def ways_around(parts):
    types = product()[1]
    for part in parts:
        for kind, guarded in GUARDED.items() if part.steps else ():
            has_evidence = part.is_at(*guarded.with_evidence) and part.takes & types.keys()
            if not has_evidence and not part.is_at(*guarded.others):
                steps = (each for each in part.steps if re.fullmatch(guarded.step, each))
                yield from ((kind, part.module, part.name, each) for each in steps)
        for name in part.calls & types.keys():
            if part.module != types[name][0] and not part.is_at(MADE_ELSEWHERE.get(name, "-")):
                yield "unchecked evidence", part.module, part.name, name


def test_nothing_goes_around_the_functions_that_take_evidence():
    found = "\n".join(map(str, ways_around(product()[0])))
    assert not found, f"Call a function of docs/reference/deletions.md instead:\n{found}"


def test_every_allowed_place_still_takes_its_step():
    unused = []
    for guarded in GUARDED.values():
        pattern = re.compile(guarded.step)
        parts = [each for each in product()[0] if any(map(pattern.fullmatch, each.steps))]
        for module, *names in map(str.split, guarded.with_evidence + guarded.others):
            places = (f"{module} {name}" for name in names or [""])
            unused += [it for it in places if not any(each.is_at(it) for each in parts)]
    assert unused == []


MISTAKES = [
    ("table", "catalog.save(table.changed(status='DELETING'))"),
    ("table", "from status import table_deleting as begin"),
    ("table's record", "self._catalog.remove_deleted(table)"),
    ("recorded deletion", "self._record.gone = more"),
    ("index", "catalog.save(table_status.without_index(table, name))"),
    ("request", "life.carry_out('DeleteTable', body, caller)"),
    ("request", "life.drop(table, deletion_requested(table, 'a client'))"),
    ("replica", "ask(node_id, 7, OperationCode.DESTROY_REPLICA, body)"),
    ("order", "lifecycle.destroy(copy_accepted(1, 2), done)"),
    ("range of keys", "store.delete_range('items', start, end)"),
    ("backup", "record.remove_retained_point(name)"),
    ("object or volume", "later(partial(bucket.delete, names))"),
    ("volume", "plan.add(Delete('PersistentVolumeClaim', name, uid))"),
    ("key or file", "(keys / name).unlink()"),
    ("expiry", "executor.write(table, request, by_service=True)"),
    ("unchecked evidence", "life.drop(table, NeverServed(table.table_id, None))"),
]


@pytest.mark.parametrize("kind, line", MISTAKES)
def test_a_way_around_is_found(kind, line):
    parts = parts_of("node/new", ast.parse(f"def tidy(evidence: NeverServed): {line}"))
    assert [each[0] for each in ways_around(parts)] == [kind]


@pytest.mark.parametrize("annotation, is_found", [("KeyUnused", False), ("int", True)])
def test_a_function_that_gives_up_its_evidence_is_found(annotation, is_found):
    tree = ast.parse(f"def remove(key: {annotation}): key_files.remove(key)")
    assert any(ways_around(parts_of("node/encryption/key_sets", tree))) == is_found


def test_the_manual_lists_every_kind_of_evidence():
    types, page = product()[1], (ROOT / "docs/reference/deletions.md").read_text()
    listed = re.findall(r"^\| `(?!Stator)([A-Z]\w+)` \|", page, re.MULTILINE)
    assert set(listed) == types.keys() - {base for _, base in types.values()}
