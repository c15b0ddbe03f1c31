"""The resources of a serverless.yml."""

from __future__ import annotations

from support.templates import SERVERLESS_SERVICE, read, service, table, table_names


def test_parts_of_the_resources_are_merged_and_an_extension_replaces_properties():
    first = table("TableName: first", "Tags: [{Key: a, Value: b}]")
    second = """\
Resources:
  Things: {DeletionPolicy: Retain, Properties: {TableName: second, KeySchema: [{KeyType: HASH}]}}
extensions:
  Things: {Properties: {Tags: []}}
  OfAFunctionLogGroup: {Properties: {RetentionInDays: "${env:UNSET}"}}
"""
    text = SERVERLESS_SERVICE + "resources: ['${file(first.yml)}', '${file(second.yml)}']"

    (found,) = read(text, beside={"app/first.yml": first, "app/second.yml": second}).tables

    assert (found.name, found.as_created().hash_key.name) == ("second", "id")
    assert [key for key, _ in found.as_created().tags] == ["STAGE", "team"]


def test_additional_stacks_have_their_tables_and_a_wrong_one_is_a_warning():
    head = """
plugins: [serverless-plugin-additional-stacks]
custom: {additionalStacks: {data: "${file(data.yml)}", wrong: "${file(wrong.yml)}"}}
"""
    files = {"app/data.yml": table(), "app/wrong.yml": table("TableName: ${opt:name}")}

    found = read(service(head), beside=files)

    assert table_names(found) == ["Things", "shop-dev-data-Things"]
    assert "the tables of shop-dev-wrong are not created" in found.warnings[0]


def test_a_fallback_for_a_value_at_aws_is_noted():
    found = read(service("", "TableName: ${ssm:/name, 'other'}"))

    assert found.notes[0].endswith("--parameter ssm:/name=VALUE, or its fallback is used")


def test_the_layers_of_a_function_replace_those_of_the_provider():
    head = """
provider: {runtime: python3.13, layers: [!Ref ForDashallLambdaLayer]}
layers: {for-all: {path: shared}, own: {package: {artifact: own.zip}}}
functions:
  first: {handler: a.b, events: &on [{stream: {type: dynamodb, arn: !GetAtt Things.StreamArn}}]}
  second: {handler: a.b, events: *on, layers: [!Ref OwnLambdaLayer]}
"""
    text = service(head, "StreamSpecification: {StreamViewType: KEYS_ONLY}")

    functions = read(text, runs_functions=True).functions

    assert [[it.path for it in each.layers] for each in functions] == [
        ["app/shared"],
        ["app/own.zip"],
    ]
