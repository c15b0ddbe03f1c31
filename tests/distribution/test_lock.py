"""requirements.lock fixes every dependency, and leaves the choice of an index to its user."""

import tomllib

from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

from support.blackbox import ROOT

LINES = (ROOT / "requirements.lock").read_text().splitlines()
LOCKED = [Requirement(each) for each in LINES if not each.startswith("#")]


def test_every_line_is_one_version_and_none_names_an_index():
    assert all(str(each.specifier).startswith("==") and each.url is None for each in LOCKED)
    assert not any("://" in each for each in LINES)


def test_every_requirement_of_the_project_is_met_by_a_locked_version():
    file = tomllib.loads((ROOT / "pyproject.toml").read_text())
    project, hook = file["project"], file["tool"]["hatch"]["build"]["targets"]["wheel"]["hooks"]
    groups = project["dependencies"], *project["optional-dependencies"].values()
    groups += file["build-system"]["requires"], hook["custom"]["dependencies"]

    unmet = [
        str(wanted)
        for group in groups
        for wanted in map(Requirement, group)
        if wanted.name != "stator"
        and not any(
            each.name == canonicalize_name(wanted.name)
            and wanted.specifier.contains(str(each.specifier).removeprefix("=="), prereleases=True)
            for each in LOCKED
        )
    ]

    assert unmet == [], "run `make lock`"
