"""A template loads although an optional part of it is broken."""

import pytest

from stator_core.located import FileRefused
from support.templates import load, service, table, table_names, with_processor, write

INCLUDE = "  Fn::Transform: {Name: AWS::Include, Parameters: {Location: more.yaml}}\n"
LOOP = "  Fn::ForEach::Each: [Kind, [a], {'Part${Kind}': %s}]\n"
EVENT = "{Type: DynamoDB, Properties: {Stream: nonsense}}"
FUNCTION = f"{{Type: AWS::Serverless::Function, Properties: {{Events: {{E: {EVENT}}}}}}}"
STACK = "{Type: AWS::CloudFormation::Stack, Properties: {TemplateURL: '%s'}}"
FROM_DOTENV = service("useDotenv: true", "TableName: ${env:SHOP_NAME, 'usual'}")
EXPORT = """Conditions: {Never: !Equals [a, b]}
Outputs: {Name: {Condition: Never, Value: exported, Export: {Name: it}}}"""
ADDITIONAL = """plugins: [serverless-plugin-additional-stacks]
custom: {additionalStacks: {more: {Resources: {Inner: %s}}}}"""
MAIN, DIGEST = "Shop.template.json", "a" * 64


def manifest(**properties):
    stack = {"type": "aws:cloudformation:stack", "properties": {"templateFile": MAIN, **properties}}
    assets = {"type": "cdk:asset-manifest", "properties": {"file": "assets.json"}}
    return {
        "manifest.json": {"artifacts": {"Shop": stack, "Assets": assets}},
        "assets.json": {"files": {DIGEST: {"source": {"path": "more.yaml"}}}},
    }


# The template, the files beside it, and a part of the warning.
CASES = {
    "a missing include": (table() + INCLUDE, {}, "no such file"),
    "an include that is no YAML": (table() + INCLUDE, {"more.yaml": "a: ["}, "more.yaml, line"),
    "an include of no resource": (table() + INCLUDE, {"more.yaml": "a: b"}, "more.yaml, line 1"),
    "an include of a list": ("Resources:\n" + INCLUDE, {"more.yaml": "[a]"}, "must be a mapping"),
    "an included table without a key": (
        table() + INCLUDE,
        {"more.yaml": "Other: {Type: AWS::DynamoDB::Table}"},
        "more.yaml, line 1: table Other",
    ),
    "a broken function in a loop": (table() + LOOP % FUNCTION, {}, "line 8: Stream must be"),
    "a missing stack in a loop": (table() + LOOP % (STACK % "gone.yaml"), {}, "no such file"),
    "an invalid name in .env": (FROM_DOTENV, {".env": "\nSHOP_NAME=a b"}, ".env, line 2"),
    "an empty name in .env": (FROM_DOTENV, {".env": "SHOP_NAME="}, ".env, line 1"),
    "an export that is not made": (table("TableName: !ImportValue it") + EXPORT, {}, "exports it"),
    "an invalid tag of the stack": (table(), manifest(tags={"a" * 200: "b"}), "table Things"),
    "a broken nested asset": (
        table() + "  Inner: " + STACK % f"https://bucket/{DIGEST}.json",
        manifest() | {"more.yaml": "Resources: [a]"},
        "more.yaml, line 1",
    ),
    "a broken additional stack": (service(ADDITIONAL % (STACK % "gone.yaml")), {}, "no such file"),
    "a broken layer": (with_processor("Layers: [!Ref Gone]"), {}, "without this layer"),
}


@pytest.mark.parametrize("name", CASES)
def test_it_loads_with_a_warning_that_names_file_line_and_cause(tmp_path, name):
    text, beside, said = CASES[name]
    write(tmp_path, {MAIN: text} | beside)

    (warning,) = load(tmp_path / MAIN, runs_functions=True).warnings

    assert warning.startswith(str(tmp_path))
    assert ", line " in warning
    assert said in warning


def test_a_sound_include_is_kept_beside_a_broken_loop(tmp_path):
    more = "Other: {Type: AWS::Serverless::SimpleTable}"
    write(tmp_path, {MAIN: table() + LOOP % FUNCTION + INCLUDE, "more.yaml": more})

    assert table_names(load(tmp_path / MAIN, runs_functions=True)) == ["Things", "Other"]


def test_two_broken_parts_are_both_left_out(tmp_path):
    write(tmp_path, {MAIN: table() + LOOP % FUNCTION + INCLUDE, "more.yaml": "a: b"})

    found = load(tmp_path / MAIN, runs_functions=True)

    assert table_names(found) == ["Things"]
    assert all(each in found.warnings[0] for each in ("Fn::ForEach::Each", "Fn::Transform"))


def test_an_invalid_name_in_dotenv_is_refused_if_it_has_no_fallback(tmp_path):
    text = service("useDotenv: true", "TableName: ${env:SHOP_NAME}")
    write(tmp_path, {MAIN: text, ".env": "SHOP_NAME=a b"})

    with pytest.raises(FileRefused, match="table a b"):
        load(tmp_path / MAIN)


PROTECTED = service("useDotenv: true", "DeletionProtectionEnabled: ${env:SHOP_GUARD, false}")
SIMPLE = "Resources: {Things: {Type: AWS::Serverless::SimpleTable}}\nGlobals:\n"
MAPPED = "DeletionProtectionEnabled: !FindInMap [Stages, prod, guard, {DefaultValue: false}]"
WEAKENED = {
    "a mistake in .env": (PROTECTED, {".env": "SHOP_GUARD=ture"}, "DeletionProtectionEnabled"),
    "an unreadable .env": (PROTECTED, {".env": "#" * (5 << 20)}, ".env"),
    "a missing include of Globals": (SIMPLE + INCLUDE, {}, "no such file"),
    "a missing include of their tables": (f"{SIMPLE} SimpleTable:\n{INCLUDE}", {}, "no such file"),
    "a mistake in included Globals": (
        SIMPLE + INCLUDE,
        {"more.yaml": "SimpleTable: {SSESpecification: {SSEEnabled: ture}}"},
        "SSEEnabled",
    ),
    "a missing include of Mappings": (f"{table(MAPPED)}Mappings:\n{INCLUDE}", {}, "no such file"),
}


@pytest.mark.parametrize("name", WEAKENED)
def test_no_part_is_left_out_that_may_hold_a_protection(tmp_path, name):
    text, beside, said = WEAKENED[name]
    write(tmp_path, {MAIN: text} | beside)

    with pytest.raises(FileRefused, match=said):
        load(tmp_path / MAIN)
