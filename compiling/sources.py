"""Which files of a source tree go into a build, and which of them are compiled."""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator
from pathlib import Path

PACKAGES = {"stator_core": "core", "stator_node": "node"}  # and the directory that has each
LISTING = Path("compiling", "modules.txt")


def in_tree(root: Path, name: str) -> Path:
    """Return the source of the file that is installed as `name`, such as `stator_core/clock.py`."""
    return root / PACKAGES[name.partition("/")[0]] / name


def matching(root: Path, pattern: str) -> list[str]:
    """Return the installed names of the files that match a pattern of such names."""
    directory = root / PACKAGES[pattern.partition("/")[0]]
    found = (it for it in directory.glob(pattern) if it.is_file() and "__pycache__" not in it.parts)
    return sorted(each.relative_to(directory).as_posix() for each in found)


def all_files(root: Path) -> list[str]:
    return [name for package in PACKAGES for name in matching(root, f"{package}/**/*")]


def compiled(root: Path) -> list[str]:
    """Return the modules to compile. Ends the program at a line of the list that names none."""
    names: set[str] = set()
    for number, line in enumerate((root / LISTING).read_text().splitlines(), 1):
        if pattern := line.partition("#")[0].strip():
            found = matching(root, pattern) if pattern.partition("/")[0] in PACKAGES else []
            if not found:
                raise SystemExit(f"{LISTING}, line {number}: no file matches {pattern}")
            names.update(each for each in found if not each.endswith("__init__.py"))
    return sorted(names)


def with_imported(root: Path, names: Iterable[str]) -> list[str]:
    """Add the modules that these import, because mypyc copies their `Final` constants."""
    found = set(names)
    for name in tuple(found):
        for module in _imports(ast.parse(in_tree(root, name).read_bytes())):
            path = module.replace(".", "/") + ".py"
            if path.partition("/")[0] in PACKAGES and in_tree(root, path).is_file():
                found.add(path)
    return sorted(found)


def _imports(tree: ast.Module) -> Iterator[str]:
    for node in ast.walk(tree):
        if isinstance(node, ast.ImportFrom) and node.module:
            yield node.module
            yield from (f"{node.module}.{each.name}" for each in node.names)
