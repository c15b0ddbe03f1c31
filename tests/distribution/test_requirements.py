"""What is asked of Python and of packages, and what a person is told to install."""

import re
import subprocess
import sys
import tomllib
from importlib.metadata import version

import pytest
from packaging.requirements import Requirement
from packaging.specifiers import SpecifierSet

from support.blackbox import ROOT

PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]


def make_venv(folder, python):
    """Ask for .venv with a stand-in for that Python, which makes only its description."""
    program = folder / f"python{python}"
    program.write_text(f"""#!{sys.executable} -S
import os, sys
if sys.argv[1] == "-c":
    sys.version_info = {tuple(map(int, python.split(".")))}
    exec(sys.argv[2])
else:
    os.makedirs(".venv/bin")
    open(".venv/bin/pip", "w").close()
    with open(".venv/pyvenv.cfg", "w") as file:
        file.write("version = {python}.1")
""")
    program.chmod(0o755)
    return make(folder, f"PYTHON={program}")


def make(folder, *words):
    words = ["make", f"--file={ROOT}/Makefile", f"--include-dir={ROOT}", ".venv/bin/pip", *words]
    words = ["env", "-u", "PYTHON", "-u", "MAKEFLAGS", *words]
    return subprocess.run(words, cwd=folder, capture_output=True, text=True, check=False)


@pytest.mark.parametrize("python", ["3.13", "3.14", "3.15"])
def test_make_takes_the_pythons_that_the_package_takes(tmp_path, python):
    made, is_taken = make_venv(tmp_path, python), python in SpecifierSet(PROJECT["requires-python"])

    assert is_taken == (python == "3.14")
    assert (made.returncode == 0, (tmp_path / ".venv").exists()) == (is_taken, is_taken)
    assert is_taken or "PYTHON=" in made.stdout


def test_a_venv_of_another_python_is_not_used_in_silence(tmp_path):
    assert make_venv(tmp_path, "3.14").returncode == 0
    assert make(tmp_path).returncode == 0

    for other in ("3.13.1", "3.15.0"):
        (tmp_path / ".venv" / "pyvenv.cfg").write_text(f"version = {other}")
        assert "rm -rf .venv" in make(tmp_path).stderr


def test_no_later_rocksdict_is_taken_than_the_tested_one():
    (needed,) = (Requirement(it) for it in PROJECT["dependencies"] if it.startswith("rocksdict"))
    first, _, last = version("rocksdict").rpartition(".")

    assert f"{first}.{last}" in needed.specifier
    assert f"{first}.{int(last) + 1}" not in needed.specifier


@pytest.mark.long
def test_nothing_advises_the_package_of_this_name_on_pypi_which_is_a_strangers():
    patterns = "README.md", "docs/**/*.md", "examples/**/*.md", "node/**/*.py", "operator/**/*.py"
    advice = re.compile(r"""\bstator\[\w+\]|(pipx?|uv tool) install (-\S+ )*['"]?stator\b(?!-)""")
    files = (each for pattern in patterns for each in ROOT.glob(pattern))

    assert [each for each in files if advice.search(each.read_text(encoding="utf-8"))] == []
