"""No example is missing. tests/kubernetes/without_nodes/test_examples.py applies them."""

from __future__ import annotations

import yaml

from docs.pages import LINK, ROOT
from stator_node.cli import commands
from stator_node.cli.migration import actions
from stator_operator.resources.custom_resources import RESOURCES

EXAMPLES = ROOT / "examples"
WRITTEN_BY_THE_OPERATOR = {"Partition"}
NO_MANIFESTS = ("values.yaml", "local.yaml", "compose.yaml", "cloudformation.yaml")
NO_MANIFESTS += ("in-place-of-dynamodb-local.yaml", "archive-values.yaml")


def test_every_kind_that_users_write_has_an_example():
    files = [each for each in EXAMPLES.glob("*/*.yaml") if each.name not in NO_MANIFESTS]
    shown = {each["kind"] for file in files for each in yaml.safe_load_all(file.read_text())}

    assert {resource.kind for resource in RESOURCES} - shown == WRITTEN_BY_THE_OPERATOR


def test_the_readme_lists_every_manifest():
    linked = {EXAMPLES / link for link in LINK.findall((EXAMPLES / "README.md").read_text())}

    assert set(EXAMPLES.rglob("*.yaml")) - linked == set()


def test_the_job_of_a_migration_has_the_commands_words_and_exit_codes():
    job = yaml.safe_load((EXAMPLES / "migration" / "job.yaml").read_text())["spec"]
    (container,) = job["template"]["spec"]["containers"]
    rules = job["podFailurePolicy"]["rules"]
    codes = {
        each["action"]: each["onExitCodes"]["values"] for each in rules if "onExitCodes" in each
    }

    assert commands.parse(container["args"]).action == "run"
    assert codes == {"FailJob": [2, actions.NEEDS_DECISION], "Ignore": [actions.INTERRUPTED]}
