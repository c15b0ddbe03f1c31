"""The source of the compiled modules keeps the rules of docs/design/compiled.md.

mypyc accepts code that breaks them, and the code then fails only when it runs. These tests need no
compiler. Those that do are in `tests/compiled/`.
"""

import ast
import importlib
import shutil
from pathlib import Path

import orjson
import pytest
from compiling import install, sources

from simulation.product import limits
from stator_core.engine.partitions.state import FeedCursor
from support import json_guard

ROOT = Path(__file__).resolve().parents[1]
MODULES = {
    name.removesuffix(".py").replace("/", "."): sources.in_tree(ROOT, name)
    for name in sources.compiled(ROOT)
}
FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda)
# mypyc turns a generator expression in these into a loop, or they use all of it at once.
CONSUMERS = {"all", "any", "next", "sum", "min", "max", "sorted", "join", "extend", "update"}
CONSUMERS |= {"tuple", "list", "set", "frozenset", "dict"}


@pytest.fixture(scope="module")
def trees():
    return {name: ast.parse(path.read_text()) for name, path in MODULES.items()}


def own_nodes(function):
    """The nodes of a function, with its nested functions but without what is in them."""
    for node in ast.iter_child_nodes(function):
        yield node
        if not isinstance(node, FUNCTIONS):
            yield from own_nodes(node)


def yields(node):
    return any(isinstance(each, ast.Yield | ast.YieldFrom) for each in own_nodes(node))


def suspends(function):
    return isinstance(function, ast.AsyncFunctionDef) or yields(function)


def generators_with_closures(tree):
    """`close` or `next` raises AttributeError if such a one has ended."""
    for outer in (each for each in ast.walk(tree) if isinstance(each, FUNCTIONS)):
        for inner in (each for each in own_nodes(outer) if isinstance(each, FUNCTIONS)):
            if suspends(outer) or suspends(inner):
                yield inner


def generators_that_clean_up(tree):
    """A compiled generator that is dropped does not run its `finally`."""
    for function in (each for each in ast.walk(tree) if isinstance(each, ast.FunctionDef)):
        if "contextmanager" in map(ast.unparse, function.decorator_list):
            continue  # It is never dropped.
        for node in own_nodes(function):
            holds = isinstance(node, ast.With) and "suppress(" not in ast.unparse(node.items[0])
            if (holds or getattr(node, "finalbody", None)) and yields(node):
                yield node


def waits_while_handling(tree):
    """A compiled coroutine has no exception state of its own: it would raise another task's."""
    for node in ast.walk(tree):
        if isinstance(node, ast.Try):
            for part in (*node.handlers, *node.finalbody):
                waits = ast.Await | ast.AsyncFor | ast.AsyncWith | ast.Yield | ast.YieldFrom
                yield from (each for each in own_nodes(part) if isinstance(each, waits))
        elif isinstance(node, ast.AsyncWith):  # The end of a timeout never waits.
            if not all(ast.unparse(it).startswith("asyncio.timeout") for it in node.items):
                yield node


def stored_generator_expressions(tree):
    """They become lists, which are computed at once and can be read twice."""
    calls = [each for each in ast.walk(tree) if isinstance(each, ast.Call) and each.args]
    consumed = {it.args[0] for it in calls if ast.unparse(it.func).split(".")[-1] in CONSUMERS}
    for node in ast.walk(tree):
        if isinstance(node, ast.GeneratorExp) and node not in consumed:
            yield node


RULES = {
    generators_with_closures: ("async def f():\n g(lambda: 1)", "def f():\n def g(): yield"),
    generators_that_clean_up: ("def f():\n with g(): yield", "def f():\n try: yield\n finally: 1"),
    waits_while_handling: (
        "try: 1\nexcept E: await a",
        "try: 1\nfinally: await a",
        "async with a: 1",
    ),
    stored_generator_expressions: ("a = (b for b in c)", "islice((b for b in c), 1)"),
}


@pytest.mark.parametrize("rule", RULES)
def test_no_compiled_module_has(rule, trees):
    assert all(list(rule(ast.parse(example))) for example in RULES[rule])

    assert [f"{name}:{it.lineno}" for name, tree in trees.items() for it in rule(tree)] == []


def test_no_compiled_error_inherits_from_an_interpreted_one():
    """On Python 3.11 its attributes would lie where the collector looks for weak references."""
    errors = [
        each
        for name in MODULES
        for each in vars(importlib.import_module(name)).values()
        if isinstance(each, type) and issubclass(each, BaseException) and each.__module__ == name
    ]

    assert len(errors) > 10
    assert [it for it in errors if it.__base__.__module__ not in {*MODULES, "builtins"}] == []


def test_no_constant_that_the_simulation_changes_is_final(trees):
    """Compiled code would go on with a copy, and the two builds would have other histories."""
    final = {
        f"{name}.{node.target.id}"
        for name, tree in trees.items()
        for node in tree.body
        if isinstance(node, ast.AnnAssign) and "Final" in ast.unparse(node.annotation)
    }

    assert final & {each for names in limits.CONSTANTS.values() for each in names} == set()


def test_orjson_is_given_no_compiled_dataclass_in_any_test():
    with pytest.raises(json_guard.CompiledDataclass, match="FeedCursor"):
        orjson.dumps({"followers": [FeedCursor("index", 1_000)]})


@pytest.fixture
def tree(tmp_path):
    """A small project."""
    files = {
        "core/stator_core/hot.py": "import os\nfrom stator_core.limits import MOST\n",
        "core/stator_core/limits.py": "MOST = 1\n",
        "node/stator_node/cold.py": "",
        "compiling/modules.txt": "# a comment\n\nstator_core/h*.py  # another\n",
        "pyproject.toml": "",
    }
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    return tmp_path


def test_a_build_records_the_compiled_modules_and_those_that_they_import(tree):
    recorded = sources.with_imported(tree, sources.compiled(tree))

    assert recorded == ["stator_core/hot.py", "stator_core/limits.py"]


@pytest.mark.parametrize("line", ["stator_core/gone.py", "elsewhere/hot.py", "/hot.py"])
def test_a_line_that_names_no_module_is_reported_with_its_number(tree, line):
    (tree / sources.LISTING).write_text(f"stator_core/hot.py\n{line}\n")

    with pytest.raises(SystemExit, match=f"modules.txt, line 2: no file matches {line}"):
        sources.compiled(tree)


def test_every_edit_changes_the_fingerprint_of_a_build(tree, monkeypatch):
    monkeypatch.setenv("CC", shutil.which("true"))
    seen = [install.fingerprint(tree)]
    for name in ("node/stator_node/cold.py", "compiling/modules.txt", "pyproject.toml"):
        (tree / name).write_text("# edited\n")
        seen.append(install.fingerprint(tree))

    assert len(set(seen)) == 4
    assert install.fingerprint(tree) == seen[-1]


def test_a_directory_that_is_no_build_is_not_replaced(tree, monkeypatch):
    monkeypatch.setenv("CC", shutil.which("true"))

    with pytest.raises(SystemExit, match="is no compiled build"):
        install.update(tree, tree / "core")

    assert (tree / "core/stator_core/hot.py").exists()


def test_a_missing_compiler_is_named(tree, monkeypatch):
    monkeypatch.setenv("CC", "no-such-compiler")

    with pytest.raises(SystemExit, match="needs the C compiler `no-such-compiler`"):
        install.update(tree, tree / ".compiled")
