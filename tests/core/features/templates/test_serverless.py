"""The resources of a serverless.yml."""

from __future__ import annotations

from support.templates import SERVERLESS_SERVICE, read, table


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
