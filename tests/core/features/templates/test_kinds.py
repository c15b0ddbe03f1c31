"""A file of any kind is refused with its line where AWS would refuse it."""

from __future__ import annotations

import pytest

from support.templates import GLOBAL_PROPERTIES, refusal, table


@pytest.mark.parametrize(
    "text, said",
    [
        (table(mode="PROVISIONED"), "line 2: table Things: One or more parameter values were"),
        (table("TimeToLive: {}"), "line 8: Properties cannot have TimeToLive"),
        (table("Tagz: []"), "line 8: Properties cannot have Tagz; is it Tags?"),
        (table("DeletionProtectionEnabled: maybe"), "line 8: DeletionProtectionEnabled must be"),
        (
            table(*GLOBAL_PROPERTIES[1:], kind="GlobalTable"),
            "several Regions needs StreamSpecification",
        ),
        (table() + "---\n" + table(), "line 10: table Things is in app/0.yaml, line 2 already"),
        ("Resources: {'Fn::ForEach::A': [a, {c: {Type: AWS::DynamoDB::Table}}]}", "ForEach"),
        ('{"Table": {"TableName": "abc"}}', "line 1: the description lacks KeySchema"),
        ('{"TableName": "abc", "KeySchemas": []}', "is it KeySchema?"),
        ("apiVersion: stator.dev/v1alpha1\nkind: Table\nspec: {tableName: abc}", "is missing"),
        ("Items: []", "this is not a template of CloudFormation"),
        ("# nothing", "this is not a template of CloudFormation"),
    ],
)
def test_what_aws_would_refuse_is_refused(text, said):
    assert said in refusal(text)


def test_a_stack_that_is_nested_twice_cannot_give_both_tables_one_name():
    nested = "{Type: AWS::Serverless::Application, Properties: {Location: inner.yaml}}"

    said = refusal(
        f"Resources: {{A: {nested}, B: {nested}}}",
        beside={"app/inner.yaml": table("TableName: Things")},
    )

    assert (
        "line 2: two stacks, or two passes of a loop, would make the table Things; give it a"
        in said
    )
