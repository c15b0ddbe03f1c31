"""Every program of the node reads old records."""

import subprocess
import sys

import pytest


@pytest.mark.parametrize("package", ["cli", "processes"])
def test_the_converters_are_installed_wherever_a_program_begins(package):
    script = f"import stator_node.{package}, stator_core.converters as c; assert c._loaders"
    subprocess.run([sys.executable, "-c", script], check=True)
