"""The client's wheel has what the client imports. test_release.py installs and uses it."""

import ast
import sys
import tomllib
from importlib.util import find_spec
from pathlib import Path

import pytest
from hatchling.builders.wheel import WheelBuilder
from packaging.requirements import Requirement

from support.blackbox import ROOT

CLIENT = ROOT / "releasing" / "client"
PACKAGE_OF = {"grpc": "grpcio", "google": "protobuf"}


def dependencies_of(folder):
    return tomllib.loads((folder / "pyproject.toml").read_text())["project"]["dependencies"]


@pytest.fixture(scope="module")
def files():
    """The wheel's files: their sources, by their paths in the wheel."""
    included = WheelBuilder(str(CLIENT)).recurse_included_files()
    return {file.distribution_path: Path(file.path) for file in included}


@pytest.fixture(scope="module")
def imported(files):
    """What any of its modules imports, also in a function or only for types."""
    names = set()
    for source in (source for source in files.values() if source.suffix == ".py"):
        for node in ast.walk(ast.parse(source.read_text())):
            if isinstance(node, ast.Import):
                names.update(alias.name for alias in node.names)
            elif isinstance(node, ast.ImportFrom):
                names.update(f"{node.module}.{alias.name}" for alias in node.names)
    return names


def files_needed_for(name):
    """The files that an import of this dotted name runs."""
    parts = name.split(".")
    tree = Path(find_spec(parts[0]).origin).parents[1]
    for length in range(1, len(parts) + 1):
        stem = "/".join(parts[:length])
        yield from (
            path for path in (f"{stem}.py", f"{stem}/__init__.py") if (tree / path).exists()
        )


def test_it_has_the_modules_that_the_client_imports(files, imported):
    ours = {name for name in imported if name.startswith("stator_")}
    needed = {path for name in ours for path in files_needed_for(name)}

    assert "stator_core/errors.py" in needed
    assert needed - set(files) == set(), "import less, or add to releasing/client/pyproject.toml"


def test_it_requires_the_packages_that_the_client_imports_as_the_server_does(imported):
    tops = {name.partition(".")[0] for name in imported} - sys.stdlib_module_names
    packages = {PACKAGE_OF.get(top, top) for top in tops if not top.startswith("stator_")}

    assert {Requirement(line).name for line in dependencies_of(CLIENT)} == packages
    assert set(dependencies_of(CLIENT)) <= set(dependencies_of(ROOT))
