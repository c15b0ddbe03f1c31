"""The manifest of cdk.out decides which stacks there are, and what they are named."""

import pytest

from support.templates import load, table, table_names, with_processor, write

NAMED = table("TableName: !Ref AWS::StackName")
STAGE = {"type": "cdk:cloud-assembly", "properties": {"directoryName": "assembly-Dev"}}


def stack(name, region="unknown-region", **properties):
    properties["templateFile"] = f"{name}.template.json"
    kind, environment = "aws:cloudformation:stack", f"aws://unknown-account/{region}"
    return {name: {"type": kind, "environment": environment, "properties": properties}}


def assembly(directory, artifacts, **templates):
    write(directory, {f"{name}.template.json": text for name, text in templates.items()})
    write(directory, {"manifest.json": {"artifacts": artifacts}, "cdk.out": {}})


@pytest.mark.parametrize("paths", [[""], ["manifest.json"], ["", "New.template.json"]])
def test_only_the_stacks_of_the_manifest_are_read_with_their_names_and_tags(tmp_path, paths):
    assembly(tmp_path, stack("New", stackName="shop", tags={"a": "b"}), New=NAMED, Old=NAMED)

    found = load(*(tmp_path / each for each in paths))

    assert table_names(found) == ["shop"]
    assert found.tables[0].body["Tags"] == [{"Key": "a", "Value": "b"}]
    assert "Old.template.json is passed over, because manifest.json" in found.notes[0]


def test_a_stack_output_is_found_by_the_name_and_region_of_its_stack(tmp_path):
    artifacts = stack("User") | stack("East", "us-east-1", stackName="data")
    artifacts |= stack("West", "eu-west-1", stackName="data")
    user = table("TableName: !GetStackOutput {StackName: data, Region: eu-west-1, OutputName: Log}")
    data = table() + "Outputs: {Log: {Value: !Sub '${Things}.log'}}"
    assembly(tmp_path, artifacts, User=user, East=data, West=data)

    assert table_names(load(tmp_path)) == ["West-Things.log", "East-Things", "West-Things"]


def test_stages_are_read_if_the_application_has_nothing_else(tmp_path):
    assembly(tmp_path / "assembly-Dev", stack("Shop", stackName="Dev-Shop"), Shop=NAMED, Old=NAMED)
    assembly(tmp_path / "assembly-Stale", stack("Shop"), Shop=NAMED)
    assembly(tmp_path, {"Dev": STAGE})
    assert table_names(load(tmp_path)) == ["Dev-Shop"]

    assembly(tmp_path, {"Dev": STAGE} | stack("Top"), Top=NAMED)
    (note,) = load(tmp_path).notes
    assert "assembly-Dev is a stage" in note
    assert table_names(load(tmp_path, tmp_path / "assembly-Dev")) == ["Top", "Dev-Shop"]


def test_nested_templates_code_and_layers_are_found_by_their_asset_hashes(tmp_path):
    nested, code, layer = (each * 64 for each in "abc")
    outer = f"""
Resources:
  Shared: {{Type: AWS::Lambda::LayerVersion, Properties: {{Content: {{S3Key: {layer}.zip}}}}}}
  Inner:
    Type: AWS::CloudFormation::Stack
    Properties:
      TemplateURL: !Join ["", ["https://", !Ref AWS::URLSuffix, /{nested}.json]]
      Parameters: {{Layer: !Ref Shared}}
"""
    inner = with_processor(f"Code: {{S3Key: {code}.zip}}", "Layers: [!Ref Layer]")
    paths = {nested: "inner.json", code: "../asset.code", layer: "../asset.layer"}
    files = {digest: {"source": {"path": path}} for digest, path in paths.items()}
    assets = {"type": "cdk:asset-manifest", "properties": {"file": "assets.json"}}
    assembly(tmp_path / "stage", stack("Shop") | {"Shop.assets": assets}, Shop=outer)
    write(tmp_path / "stage", {"assets.json": {"files": files}, "inner.json": inner})

    (function,) = load(tmp_path / "stage", runs_functions=True).functions

    assert function.folder == str(tmp_path / "asset.code")
    assert function.layers[0].path == str(tmp_path / "asset.layer")


@pytest.mark.parametrize(
    "manifest, said",
    [
        ('{\n"artifacts"', "manifest.json, line 2: is not JSON"),
        ({"artifacts": stack("Shop") | {"Dev": STAGE}}, "assembly-Dev is missing"),
        ({"artifacts": 1}, "artifacts must be a mapping"),
        ({"artifacts": stack("Shop") | stack("Gone")}, "Gone.template.json is missing"),
    ],
)
def test_a_wrong_manifest_is_a_warning(tmp_path, manifest, said):
    write(tmp_path, {"manifest.json": manifest, "Shop.template.json": NAMED})

    found = load(tmp_path)

    assert table_names(found) == ["Shop"]
    assert said in found.warnings[0]
