"""The stack name and the parameters of samconfig."""

import pytest

from stator_core.located import FileRefused
from support.templates import load, table, table_names, write

TEMPLATE = (
    table("TableName: !Sub ${AWS::StackName}-${Stage}") + "Parameters: {Stage: {Type: String}}"
)
TOML = '[default.global.parameters]\nstack_name = "shop"\n[default.deploy.parameters]\n'
YAML = "default: {deploy: {parameters: {stack_name: shop, parameter_overrides: [{Stage: qa}]}}}"


@pytest.mark.parametrize("path", ["template.yaml", ".aws-sam/build/template.yaml"])
@pytest.mark.parametrize(
    "ending, config",
    [
        ("toml", TOML + r'parameter_overrides = "Stage=\"qa\" Other=\"a Stage=b\""'),
        ("toml", TOML + 'parameter_overrides = ["ParameterKey=Stage,ParameterValue=qa"]'),
        ("yaml", YAML),
    ],
)
def test_it_supplies_what_the_template_leaves_open(tmp_path, path, ending, config):
    write(tmp_path, {path: TEMPLATE, f"samconfig.{ending}": config})

    assert table_names(load(tmp_path / path)) == ["shop-qa"]
    assert table_names(load(tmp_path / path, parameters={"Stage": "own"})) == ["shop-own"]


def test_a_default_stays_and_a_second_template_is_another_stack(tmp_path):
    text = TEMPLATE.replace("Type: String", "Default: dev")
    write(tmp_path, {"template.yaml": text, "other.yaml": text, "samconfig.yaml": YAML})

    found = load(tmp_path / "template.yaml", tmp_path / "other.yaml")

    assert table_names(found) == ["shop-dev", "other-dev"]
    assert "Stage has its default, and not the value in" in found.warnings[0]


def test_a_broken_file_is_a_warning(tmp_path):
    write(tmp_path, {"template.yaml": table(), "samconfig.toml": "[default"})

    assert "samconfig.toml: is not TOML" in load(tmp_path / "template.yaml").warnings[0]
    write(tmp_path, {"template.yaml": TEMPLATE})
    with pytest.raises(FileRefused, match=r"Stage has no default.*samconfig\.toml: is not TOML"):
        load(tmp_path / "template.yaml")
