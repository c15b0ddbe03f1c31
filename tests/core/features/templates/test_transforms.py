"""Fn::ForEach, AWS::Include, and the macros that only AWS can run."""

import pytest

from support.templates import read, refusal, table, table_names

SIMPLE = "{Type: AWS::Serverless::SimpleTable}"


def loop(collection, key="Shelf${Kind}", resource=SIMPLE):
    return f"  Fn::ForEach::Shelves:\n  - Kind\n  - {collection}\n  - {key}: {resource}\n"


def test_loops_nest_and_work_in_conditions_properties_and_outputs():
    text = """
Parameters: {Kinds: {Type: CommaDelimitedList, Default: "sci-fi, poems, maps"}}
Mappings: {Floors: {sci-fi: {All: [1, 2]}, poems: {All: [3]}, maps: {All: [4]}}}
Conditions:
  Fn::ForEach::Wanted: [Kind, !Ref Kinds, {"Has&{Kind}": !Not [!Equals [!Ref Kind, maps]]}]
Resources:
  Fn::ForEach::Outer:
  - Kind
  - !Ref Kinds
  - Fn::ForEach::Inner:
    - Floor
    - !FindInMap [Floors, !Ref Kind, All]
    - Shelf&{Kind}${Floor}:
        Type: AWS::Serverless::SimpleTable
        Condition: Has&{Kind}
        Properties:
          TableName: !Sub ${Kind}-${Floor}
          Tags: {"Fn::ForEach::Tags": [Tag, [a], {"${Tag}": !Ref Floor}]}
Outputs:
  Fn::ForEach::Names:
  - Floor
  - [1, 2]
  - Name${Floor}: {Value: {Ref: !Sub "Shelfscifi${Floor}"}, Export: {Name: !Sub "n${Floor}"}}
"""
    found = read(text, table("TableName: !Join [., [!ImportValue n2, log]]"))

    assert table_names(found) == ["sci-fi-1", "sci-fi-2", "poems-3", "sci-fi-2.log"]
    assert found.tables[2].body["Tags"] == [{"Key": "a", "Value": "3"}]
    assert found.notes == found.warnings == []


@pytest.mark.parametrize(
    "text, said",
    [
        (loop("!Ref Kinds"), "line 4: the template has no parameter or resource Kinds"),
        (loop("[a, b]", "Shelf"), "line 2: Fn::ForEach::Shelves makes Shelf a second time"),
        (loop("[a]", resource="{Type: AWS::DynamoDB::Table}"), "line 5: table Shelfa: "),
    ],
)
def test_a_wrong_loop_of_tables_is_refused_with_its_line(text, said):
    assert said in refusal("Resources:\n" + text)


@pytest.mark.long
@pytest.mark.thorough
def test_loops_that_multiply_without_bound_are_refused():
    text = f"{{Shelf: {SIMPLE}}}"
    for level in range(12):
        text = f"{{'Fn::ForEach::L{level}': [V{level}, {list(range(10))}, {text}]}}"

    assert "more than 500000 steps" in refusal(f"Resources: {text}")


def test_local_files_are_included_as_resources_and_as_values():
    include = "Fn::Transform: {Name: AWS::Include, Parameters: {Location: %s}}"
    text = table("Tags:", "  " + include % "tags.yaml") + "  " + include % "more.yaml"
    files = {"app/more.yaml": loop("[A]"), "app/tags.yaml": "[{Key: a, Value: b}]"}

    found = read(text, beside=files)

    assert table_names(found) == ["Things", "ShelfA"]
    assert found.tables[0].body["Tags"] == [{"Key": "a", "Value": "b"}]


@pytest.mark.parametrize(
    "text, said",
    [
        (loop("!Ref Kinds", resource="{Type: AWS::SQS::Queue}"), "give --parameter Kinds=VALUE"),
        ("  Fn::Transform: {Name: AWS::Include, Parameters: {Location: 's3://a/b'}}", "local path"),
        ("Transform: [AWS::LanguageExtensions, Count]", "the macro Count is not run"),
    ],
)
def test_what_cannot_be_expanded_and_shows_no_table_is_a_warning(text, said):
    found = read(table() + text)

    assert table_names(found) == ["Things"]
    assert said in found.warnings[0]
