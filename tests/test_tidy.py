"""The project's style, as tests about the source itself.

They check what ruff, mypy and import-linter cannot: sizes, names, words, and where tests lie.
"""

from __future__ import annotations

import ast
import functools
import gc
import graphlib
import re
import subprocess
import tomllib
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

import pytest

from stator_node.features import FEATURES
from stator_node.features.console.server import VIEWS
from stator_node.features.triggers.targets import protocols
from stator_operator.resources import custom_resources

ROOT = Path(__file__).resolve().parent.parent
PRODUCT = ("core", "node", "operator")
SOURCES = (*PRODUCT, "tests", "benchmarks", "compiling", "proto")
GENERATED = ("node/stator_node/api/generated/", "node/stator_node/client/generated/")
GENERATED += ("node/stator_node/client/types.py",)
# The only files that are no text. tests/released/test_folders.py looks into the archives.
PACKED = re.compile(r"tests/released/\w+/[\w-]+\.tar\.gz|docs/console/items\.png")

LINE_COLUMNS_MAX = 100
FUNCTION_LINES_MAX = 70  # docstring not counted; 50 is the aim
FILE_LINES_MAX = 600  # 400 is the aim
FOLDER_FILES_MAX = 25

BANNED_FILE_NAMES = {"utils", "util", "helpers", "helper", "common", "manager", "misc", "base"}
# A word that says little -> what to say instead.
BANNED_WORDS = {
    r"\bmock\b": "a real fake with a name of its own",
    r"\bwhitelist\b": "the list of what is allowed",
    r"\bblacklist\b": "the list of what is refused",
    r"\bmaster\b(?!\.\w)": "leader",  # but in the flags of SeaweedFS
    r"\bslave\b": "follower or replica",
    r"\bdynamo db\b": "DynamoDB",
    r"\bobviously\b": "the reason, or nothing",
    r"\butili[sz]e": "use",
    r"\bTODO\b|\bFIXME\b|\bXXX\b|\bHACK\b": "do it, or say it in an issue",
    r"\bbreakpoint\(\)": "nothing: a leftover of debugging",
    r"\bpdb\b": "nothing: a leftover of debugging",
}
# What only one machine has: a reader elsewhere cannot follow it.
MACHINE_PATHS = re.compile(
    r"(?<![\w.])/(?:root|work|home)/(?!dynamodblocal)\w|\.\./shared\b|\bshared/"
)
CITED_FILE = re.compile(r"(?<![\w/.{*<-])((?:[\w.-]+/)*[A-Za-z_][\w-]*\.(?:md|toml|proto))\b")
# Files that are cited though they belong to somebody else's project.
CITED_ELSEWHERE = {
    "samconfig.toml",
    "SKILL.md",
    "opentelemetry.proto",  # a package
}
# Ways to ask which command runs, or whether the items are in this process.
MODE_CHECKS = re.compile(
    r"(?:isinstance\([^)]*|case |type\(.*\) (?:is|is not|==|!=) )"
    r"\b(?:(?:Local|Node|Gateway|Supervisor)Settings|(?:Local|Cluster)(?:Data|View)|NoStorageNodes"
    r"|(?:Local|Hosted)Source|(?:Group|Raft)Commit)\b"
    r"|parsed\.command\b|(?:parsed|settings)\.zones\b|(?:has|get)attr\([\w.]*settings,"
)
CLOCK_CALLS = re.compile(r"\bdatetime\.(?:now|utcnow|today)\(|\bdate\.today\(")


@functools.cache
def tracked() -> tuple[str, ...]:
    """Every file of the tree that git knows or would add, with forward slashes."""
    command = ["git", "ls-files", "--cached", "--others", "--exclude-standard"]
    listing = subprocess.run(command, cwd=ROOT, check=True, capture_output=True, text=True).stdout
    return tuple(sorted(path for path in listing.splitlines() if (ROOT / path).is_file()))


@functools.cache
def text_of(path: str) -> str:
    return (ROOT / path).read_text(encoding="utf-8")


@functools.cache
def tree_of(path: str) -> ast.Module:
    tree = ast.parse(text_of(path), filename=path)
    gc.freeze()  # The trees stay to the end, and walking them would take most of the time.
    return tree


def python_files(*folders: str) -> list[str]:
    return [
        path
        for path in tracked()
        if path.endswith(".py") and path.split("/")[0] in folders and not path.startswith(GENERATED)
    ]


def statements(tree: ast.AST) -> Iterator[ast.AST]:
    """Like `ast.walk` without expressions, which are nine tenths of a tree."""
    for field in ("body", "orelse", "finalbody", "handlers", "cases"):
        for node in getattr(tree, field, ()):
            yield node
            yield from statements(node)


def functions(tree: ast.AST) -> Iterator[ast.FunctionDef | ast.AsyncFunctionDef]:
    for node in statements(tree):
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
            yield node


def body_lines(function: ast.FunctionDef | ast.AsyncFunctionDef) -> int:
    """Lines from `def` to the end, the docstring left out."""
    lines = (function.end_lineno or function.lineno) - function.lineno + 1
    first = function.body[0]
    if isinstance(first, ast.Expr) and isinstance(first.value, ast.Constant):
        if isinstance(first.value.value, str):
            lines -= (first.end_lineno or first.lineno) - first.lineno + 1
    return lines


def module_name(path: str) -> str:
    """`core/stator_core/requests/ranges/page.py` -> `stator_core.requests.ranges.page`."""
    parts = path.removesuffix(".py").split("/")[1:]
    return ".".join(parts[:-1] if parts[-1] == "__init__" else parts)


@functools.cache
def imports_of(path: str) -> set[str]:
    """Every module that the file may mean by its imports, in full."""
    package = module_name(path).split(".")
    if not path.endswith("__init__.py"):
        package = package[:-1]
    found: set[str] = set()
    for node in statements(tree_of(path)):
        if isinstance(node, ast.Import):
            found.update(alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            origin = package[: len(package) - node.level + 1] if node.level else []
            module = ".".join([*origin, *([node.module] if node.module else [])])
            found.add(module)
            found.update(f"{module}.{alias.name}" for alias in node.names)
    return found


def has_logic(tree: ast.Module) -> bool:
    """Types, Protocols, constants and errors that only keep their arguments have none."""
    keeping = re.compile(r"self\.\w+ = \w+|super\(\)\.__init__\(\w*\)")
    return any(isinstance(node, ast.Lambda) for node in ast.walk(tree)) or any(
        not (isinstance(statement, ast.Expr) and isinstance(statement.value, ast.Constant))
        and not (function.name == "__init__" and keeping.fullmatch(ast.unparse(statement)))
        for function in functions(tree)
        for statement in function.body
    )


def entry_points() -> set[str]:
    """The modules that pyproject.toml names, and those that run as programs."""
    project = tomllib.loads(text_of("pyproject.toml"))["project"]
    groups = project["scripts"], *project["entry-points"].values()
    guard = '\nif __name__ == "__main__":'
    programs = {module_name(path) for path in python_files(*PRODUCT) if guard in text_of(path)}
    return programs | {target.partition(":")[0] for group in groups for target in group.values()}


def test_no_file_holds_both_sides_of_a_merge() -> None:
    mark = re.compile(r"^(?:<{7}|>{7}) ", re.MULTILINE)
    texts = [path for path in tracked() if path.endswith((".py", ".md", ".toml", ".yaml", ".json"))]

    assert [path for path in texts if mark.search(text_of(path))] == []


def test_no_line_is_wider_than_a_hundred_columns() -> None:
    wide = [
        f"{path}:{number}"
        for path in tracked()
        if path.endswith((".py", ".toml", ".proto")) and not path.startswith(GENERATED)
        for number, line in enumerate(text_of(path).splitlines(), 1)
        if len(line) > LINE_COLUMNS_MAX
    ]

    assert wide == []


def test_no_function_is_too_long() -> None:
    long = {
        f"{path}:{function.name}": body_lines(function)
        for path in python_files(*SOURCES)
        for function in functions(tree_of(path))
        if body_lines(function) > FUNCTION_LINES_MAX
    }

    assert long == {}


def test_no_file_is_too_long() -> None:
    long = {
        path: len(text_of(path).splitlines())
        for path in python_files(*SOURCES)
        if len(text_of(path).splitlines()) > FILE_LINES_MAX
    }

    assert long == {}


def test_no_folder_has_too_many_files() -> None:
    files = Counter(path.rpartition("/")[0] for path in tracked() if "/py.typed" not in path)

    assert {folder: count for folder, count in files.items() if count > FOLDER_FILES_MAX} == {}


def test_every_module_has_a_docstring() -> None:
    silent = [path for path in python_files(*SOURCES) if not ast.get_docstring(tree_of(path))]

    assert silent == []


def test_a_file_is_named_for_what_it_holds() -> None:
    vague = [path for path in python_files(*SOURCES) if Path(path).stem in BANNED_FILE_NAMES]

    assert vague == []


@pytest.mark.parametrize("word", BANNED_WORDS)
def test_no_banned_word_is_used(word: str) -> None:
    pattern = re.compile(word)
    own_path = Path(__file__).relative_to(ROOT).as_posix()
    found = [
        f"{path}:{number}: say {BANNED_WORDS[word]}"
        for path in tracked()
        if path.endswith((".py", ".md", ".proto", ".toml", "Makefile"))
        and path != own_path
        and not path.startswith(GENERATED)
        for number, line in enumerate(text_of(path).splitlines(), 1)
        if pattern.search(line)
    ]

    assert found == []


def test_nothing_names_a_path_of_one_machine() -> None:
    own_path = Path(__file__).relative_to(ROOT).as_posix()
    found = [
        f"{path}:{number}"
        for path in tracked()
        if path != own_path and not path.startswith(GENERATED) and not PACKED.fullmatch(path)
        for number, line in enumerate(text_of(path).splitlines(), 1)
        if MACHINE_PATHS.search(line)
    ]

    assert found == []


def test_every_page_that_a_source_cites_is_in_the_tree() -> None:
    """A rule's source must be open to the reader: a page of this tree, or AWS's by its title."""
    names = {path.split("/")[-1] for path in tracked()} | set(tracked()) | CITED_ELSEWHERE
    broken = [
        f"{path}:{number}: {cited}"
        for path in python_files(*SOURCES)
        for number, line in enumerate(text_of(path).splitlines(), 1)
        for cited in CITED_FILE.findall(line)
        if cited not in names and not any(known.endswith("/" + cited) for known in tracked())
    ]

    assert broken == []


def test_the_operator_folder_shadows_nothing() -> None:
    """`operator/__init__.py` would hide the standard library's `operator` from everybody."""
    assert "operator/__init__.py" not in tracked()


def test_test_folders_are_not_packages() -> None:
    assert [p for p in tracked() if p.startswith("tests/") and p.endswith("__init__.py")] == []


def test_no_test_patches_a_module_from_outside() -> None:
    """A fake is passed in through an interface; a patch tests the patch."""
    patching = [
        path
        for path in python_files("tests")
        if any(name.split(".")[:2] == ["unittest", "mock"] for name in imports_of(path))
    ]

    assert patching == []


def test_no_conditional_expression_is_a_statement() -> None:
    found = [
        f"{path}:{node.lineno}: write an if statement"
        for path in python_files(*PRODUCT)
        for node in statements(tree_of(path))
        if isinstance(node, ast.Expr) and isinstance(node.value, ast.IfExp | ast.BoolOp)
    ]

    assert found == []


def test_no_name_is_compared_with_its_own_assignment() -> None:
    """`old != (old := new)` works only because of the order in which Python evaluates it."""
    comparison = re.compile(r"[!=]= \((\w+) := ")
    found = [
        f"{path}: {match[1]}"
        for path in python_files(*PRODUCT)
        for match in comparison.finditer(text_of(path))
        if text_of(path).endswith(f" {match[1]} ", 0, match.start())
    ]

    assert found == []


def test_a_chain_of_comparisons_runs_in_one_direction() -> None:
    """`low <= x < high` reads as in mathematics. `a < b > c` and `a != b == c` need an `and`."""
    directions = {ast.Lt, ast.LtE}, {ast.Gt, ast.GtE}, {ast.Eq}, {ast.Is}
    # Walking all trees would take seconds, so this finds the files that may have a chain.
    chain = re.compile(r" (?:[<>]=?|[!=]=) (?:(?!and |or |if |else )\S+ )+?(?:[<>]=?|[!=]=|in) ")
    found = [
        f"{path}:{node.lineno}"
        for path in python_files(*PRODUCT)
        if chain.search(text_of(path))
        for node in ast.walk(tree_of(path))
        if isinstance(node, ast.Compare) and len(node.ops) > 1
        if not any(set(map(type, node.ops)) <= each for each in directions)
    ]

    assert found == []


def test_only_processes_and_the_command_line_ask_which_command_runs() -> None:
    """Others get a method of `Feature` for each case, or a setting that names the difference."""
    asking = {
        path.split("/")[2] if re.match(r"node/\w+/(cli|processes)/", path) else path
        for path in python_files("node")
        if MODE_CHECKS.search(text_of(path))
    }

    assert asking == {"cli", "processes"}


def test_no_module_is_dead() -> None:
    product = python_files(*PRODUCT)
    imported = set().union(*(imports_of(path) for path in product), set())
    imported.update(*(re.findall(r'run_of\("([\w.]+)"', text_of(path)) for path in product))
    imported.update(re.findall(r'"([\w.]+):[A-Z]+"', text_of("node/stator_node/cli/commands.py")))
    imported.update(re.findall(r'"([\w.]+):\w+"', text_of("node/stator_node/migrations/steps.py")))
    dead = {
        module_name(path)
        for path in product
        if not path.endswith("__init__.py") and module_name(path) not in imported
    }
    by_name = {
        f"stator_node.features.{it}.{part}" for it in FEATURES for part in ("feature", "flags")
    }
    by_name |= {f"stator_operator.{it}.feature" for it in custom_resources.FEATURES}
    by_name |= {protocols.module_of(each).__name__ for each in protocols.BY_SCHEME.values()}
    by_name |= {each.__name__ for each in VIEWS}

    assert dead - by_name - entry_points() == set()


def test_the_scripts_in_strings_import_what_is_there() -> None:
    """Python only prints an error of `sitecustomize`, so its test would run without the patch."""
    modules = {module_name(path): path for path in tracked() if re.match(r"\w+/stator_.*py$", path)}
    statement = re.compile(r"^ *from (stator_[\w.]+) import ([\w, ]+)$", re.MULTILINE)
    missing = [
        f"{path}: {module}.{name}"
        for path in python_files("tests", "benchmarks")
        for module, names in statement.findall(text_of(path))
        for name in (each.split()[0] for each in names.split(","))
        if f"{module}.{name}" not in modules
        and not (module in modules and re.search(rf"\b{name}\b(?!\.py)", text_of(modules[module])))
    ]

    assert missing == []


def test_no_modules_import_each_other_in_a_circle() -> None:
    product = {module_name(path): imports_of(path) for path in python_files(*PRODUCT)}
    modules = {module_name(path) for path in python_files(*PRODUCT) if "__init__" not in path}

    graphlib.TopologicalSorter({name: product[name] & modules for name in modules}).prepare()


@pytest.mark.parametrize("package", ["core/stator_core", "node/stator_node"])
def test_a_package_has_at_most_eleven_folders_at_its_top(package: str) -> None:
    folders = {path.split("/")[2] for path in tracked() if re.match(f"{package}/.+/", path)}

    assert 0 < len(folders) <= 11


def test_the_core_reads_no_clock_and_has_no_coroutine() -> None:
    """import-linter watches the imports; these two need none."""
    core = python_files("core")
    clocks = [path for path in core if CLOCK_CALLS.search(text_of(path))]
    coroutines = [
        path
        for path in core
        if any(isinstance(node, ast.AsyncFunctionDef) for node in ast.walk(tree_of(path)))
    ]

    assert clocks == []
    assert coroutines == []


def test_only_migrations_and_the_pages_on_upgrading_name_a_past_release() -> None:
    past = re.compile(r"(?<![\w.])0\.[1-5]\.[01](?![\w]|\.\d)")
    allowed = "/migrations/", "docs/production/upgrade.md", "docs/reference/formats.md", ".lock"
    places = (*PRODUCT, "charts/", "crds/", "docs/", "README.md", "ARCHITECTURE.md")
    named = [
        path
        for path in tracked()
        if path.startswith(places)
        and not any(part in path for part in allowed)
        and not PACKED.fullmatch(path)
        and past.search(text_of(path))
    ]

    assert named == []


def test_every_core_and_node_module_with_logic_has_a_test_file_of_its_name() -> None:
    """Tests lie in the same folders as what they test, so both are easy to find."""
    without = {
        re.sub(r"/stator_\w+", "", path, count=1)
        for path in python_files("core", "node")
        if not path.endswith(("__init__.py", "__main__.py", "/feature.py"))
        and not re.search(r"features/\w+/wiring", path)  # It is a part of its feature.py.
        and re.sub(r"(\w+)/\w+/(.*/)?(.+)", r"tests/\1/\2test_\3", path) not in tracked()
        and has_logic(tree_of(path))
    }

    assert without == set()


@pytest.mark.parametrize(
    "source, expected",
    [
        ("class A(Protocol):\n def f(self): ...\n def g(self): 'Says why.'\nMAX = 1 << 20", False),
        ("class A(Exception):\n def __init__(self, a): super().__init__(a); self.a = a", False),
        ("class A:\n def __init__(self, a): self.a = checked(a)", True),
        ("class A:\n async def set(self, a): self.a = a", True),
        ("READERS = {'a': lambda body: body}", True),
    ],
)
def test_logic_is_told_from_declarations(source: str, expected: bool) -> None:
    assert has_logic(ast.parse(source)) == expected
