"""GitHub's workflows rely on nothing that changes by itself, and build only what is checked."""

import re

import pytest
import yaml

from support.blackbox import ROOT

WORKFLOWS = ROOT / ".github" / "workflows"


@pytest.mark.parametrize("name", ["ci.yml", "release.yml"])
def test_runners_are_named_and_sudo_is_not_asked_for_the_whole_environment(name):
    text = (WORKFLOWS / name).read_text()

    assert set(re.findall(r"ubuntu-([\w.]+)", text)) == {"24.04"}
    assert not re.search(r"sudo (-E|--preserve-env) ", text)


def test_the_quick_tests_run_on_the_macos_that_the_readme_names():
    job = yaml.safe_load((WORKFLOWS / "ci.yml").read_text())["jobs"]["macos"]
    version = job["runs-on"].removeprefix("macos-")

    assert {"run": "make test"} in job["steps"]
    assert f"`make test` on macOS {version}," in (ROOT / "README.md").read_text()
