"""CloudFormation's functions, as far as a table needs them, and what is said of the rest."""

from __future__ import annotations

import pytest

from support.templates import read, refusal, table, table_names

AROUND = """\
  Queue: {Type: AWS::SQS::Queue, Properties: {QueueName: !GetAZs ""}}
  Absent: {Type: AWS::DynamoDB::Table, Condition: IsProd}
Parameters:
  Stage: {Type: String, Default: dev, AllowedValues: [dev, prod]}
  Names: {Type: CommaDelimitedList, Default: "one, two"}
  Flag: {Type: String, Default: True}
  Needed: {Type: String}
  Stored: {Type: "AWS::SSM::Parameter::Value<String>", Default: /shop/name}
Mappings: {Names: {dev: {table: small}}}
Conditions:
  IsProd: !Equals [!Ref Stage, prod]
  Mixed: !And [!Not [!Condition IsProd], !Or [!Condition IsProd, !Equals [!Ref Flag, "true"]]]
  Circle: !Not [!Condition Circle]
"""


def named(name: str) -> str:
    return table(f"TableName: {name}") + AROUND


@pytest.mark.parametrize(
    "written, name",
    [
        ("!Ref AWS::NoValue", "Things"),
        ("0123", "0123"),
        ("!Sub ${Stage}.${AWS::Region}.${AWS::AccountId}", "dev.us-east-1.111122223333"),
        ("!Sub ['${a}-${Stage}', {a: !Select [1, !Ref Names]}]", "two-dev"),
        ("{'Fn::Join': ['-', [a, {Ref: Stage}, !Ref 'AWS::NoValue']]}", "a-dev"),
        ("!Select ['1', !Split ['/', a/bcd]]", "bcd"),
        ("!FindInMap [Names, !Ref Stage, table]", "small"),
        ("!FindInMap [Names, test, table, {DefaultValue: other}]", "other"),
        ("!If [Mixed, mixed, !Ref Needed]", "mixed"),
        ("!If [IsProd, !Ref Needed, plain]", "plain"),
    ],
)
def test_a_name_is_resolved_and_nothing_that_it_does_not_need(written, name):
    assert [each.name for each in read(named(written)).tables] == [name]


@pytest.mark.parametrize(
    "written, line, flag",
    [
        ("!Ref Needed", 15, "Needed"),
        ("!Ref Stored", 16, "Stored"),
        ("!Sub ${AWS::StackNam}", 8, "AWS::StackNam"),
        ("!GetStackOutput {StackName: data, OutputName: Name}", 8, "data.Name"),
        ("!GetAtt Queue.QueueName", 8, "Queue.QueueName"),
        ("!Ref Queue", 8, "Queue"),
        ("!ImportValue shared-name", 8, "shared-name"),
        ("'{{resolve:ssm:/shop/name}}'", 8, "ssm:/shop/name"),
        ("!FindInMap [Names, test, table]", 8, "Names.test.table"),
    ],
)
def test_what_is_unknown_is_named_with_the_flag_that_supplies_it(written, line, flag):
    said = refusal(named(written))

    assert said.startswith(f"app/0.yaml, line {line}: ")
    assert said.endswith(f"give --parameter {flag}=VALUE")
    assert read(named(written), parameters={flag: "given"}).tables[0].name == "given"


@pytest.mark.parametrize(
    "written, cause",
    [
        ("!Ref Things", "refers to itself"),
        ("!If [Circle, a, b]", "refers to itself"),
        ("!If [Nowhere, a, b]", "Conditions has no Nowhere"),
        ("!Ref Absent", "its condition is false"),
        ("!Select [2, !Ref Names]", "no item 2"),
        ("!Join [a]", "takes a list of 2"),
        ("!Cidr [a, b]", "Fn::Cidr is not resolved here"),
        ("[a]", "TableName must be a text"),
    ],
)
def test_a_wrong_function_is_refused(written, cause):
    assert cause in refusal(named(written))


def test_a_parameter_keeps_to_its_allowed_values_and_a_misspelt_one_is_named():
    assert "one of dev, prod" in refusal(named("!Ref Stage"), parameters={"Stage": "test"})
    assert read(named("abc"), parameters={"Stag": "prod"}).notes == [
        "other resources are passed over: 1 AWS::SQS::Queue",
        "nothing that is made needs --parameter Stag",
    ]


def test_exports_and_nested_stacks_supply_values():
    inner = table("TableName: !Sub ${Prefix}-inner") + "Parameters: {Prefix: {Type: String}}\n"
    inner += "Outputs: {Name: {Value: !Ref Things}}"
    outer = """
Resources:
  Inner:
    Type: AWS::Serverless::Application
    Properties: {Location: .\\data\\inner.yaml, Parameters: {Prefix: shop}}
Outputs: {Name: {Value: !GetAtt Inner.Outputs.Name, Export: {Name: name}}}
"""
    other = table("TableName: !Join [., [!ImportValue name, log]]")

    found = read(other, outer, beside={"app/data/inner.yaml": inner})

    assert [each.name for each in found.tables] == ["shop-inner.log", "shop-inner"]
    assert "nested deeper" in refusal(
        outer, beside={"app/data/inner.yaml": outer.replace("data", ".")}
    )


def test_the_stack_has_the_name_that_sam_local_gives_it_unless_a_flag_sets_one():
    text = table("TableName: !Sub ${AWS::StackName}-things")

    assert table_names(read(text)) == ["local-things"]
    assert "--parameter AWS::StackName=NAME sets it" in read(text).notes[0]
    assert table_names(read(text, parameters={"AWS::StackName": "shop"})) == ["shop-things"]
    assert table_names(read(text, text)) == ["0-things", "1-things"]


def test_a_suffix_from_the_stack_id_is_the_same_in_every_run():
    suffix = "!Select [0, !Split ['-', !Select [2, !Split [/, !Ref 'AWS::StackId']]]]"

    assert table_names(read(table(f"TableName: {suffix}"))) == ["25bf8e1a"]


def test_the_output_of_an_unnamed_stack_is_found_unless_several_have_it():
    user = table("TableName: !GetStackOutput {StackName: data, OutputName: Name}")
    other = "Resources: {}\nOutputs: {Name: {Value: shared}}"

    assert table_names(read(user, other)) == ["shared"]
    assert "several templates could be the stack data" in refusal(user, other, other)


def test_an_export_whose_condition_is_false_is_not_imported():
    other = """
Resources: {}
Conditions: {Never: !Equals [a, b]}
Outputs:
  First: {Condition: Never, Value: wrong, Export: {Name: name}}
  Second: {Value: right, Export: {Name: name}}
"""
    assert table_names(read(table("TableName: !ImportValue name"), other)) == ["right"]
