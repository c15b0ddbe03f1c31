"""Which .env files a Serverless service reads, and their syntax."""

import pytest

from support.templates import load, service, table_names, write

NAME = "TableName: ${env:SHOP_A, 'none'}.${env:SHOP_B, 'none'}"
FILES = {
    ".env": "SHOP_A=base\nSHOP_B=base\nSHOP_STAGE=prod",
    ".env.prod": "SHOP_A=prod",
}
FUNCTION = """
functions:
  work:
    handler: a.b
    runtime: python3.13
    environment: {SHOP_A: "${env:SHOP_A}"}
    events: [{stream: {type: dynamodb, arn: !GetAtt Things.StreamArn}}]
"""


@pytest.fixture
def loaded(tmp_path):
    def read(head, files, **parameters):
        text = service(head, "StreamSpecification: {StreamViewType: KEYS_ONLY}")
        write(
            tmp_path, {"serverless.yml": text if FUNCTION in head else service(head, NAME)} | files
        )
        return load(tmp_path / "serverless.yml", parameters=parameters, runs_functions=True)

    return read


@pytest.mark.parametrize(
    "head, stage, name, warning",
    [
        ("useDotenv: true", "dev", "base.base", ""),
        ("useDotenv: true", "prod", "prod.base", ""),
        ("useDotenv: true\nframeworkVersion: ^3.1", "prod", "prod.none", "reads only .env.prod"),
        ("frameworkVersion: '4'", "prod", "prod.base", ""),
        ("frameworkVersion: '4'\nuseDotenv: false", "dev", "none.none", "lacks useDotenv: true"),
        ("", "dev", "none.none", "line 1 is not used, because the service lacks useDotenv"),
        ("plugins: [serverless-dotenv-plugin]", "prod", "prod.base", ""),
        ("useDotenv: true\nprovider: {stage: '${env:SHOP_STAGE}'}", "", "prod.base", ""),
    ],
)
def test_the_files_are_those_that_the_framework_reads(loaded, head, stage, name, warning):
    found = loaded(head, FILES, stage=stage)

    assert table_names(found) == [name]
    assert warning in found.warnings[0] if warning else found.warnings == []


def test_a_flag_and_the_environment_go_before_the_files(loaded, monkeypatch):
    monkeypatch.setenv("SHOP_A", "process")

    assert table_names(loaded("useDotenv: true", FILES, SHOP_B="flag")) == ["process.flag"]


def test_further_files_and_directories_may_be_named(loaded):
    files = {"config/.env.dev": "SHOP_A=first", "more": "SHOP_A=second\nSHOP_B=second"}

    assert table_names(loaded("useDotenv: [config, more]", files)) == ["first.second"]


@pytest.mark.parametrize(
    "text, value",
    [
        ("\ufeff# a comment\r\n export SHOP_A = a=b # c\r\n", "a=b"),
        ("SHOP_A: first\nSHOP_A: last", "last"),
        ("SHOP_A=\nSHOP_B=b", ""),
        (r'SHOP_A="a#\n" # c', "a#\n"),
        ("SHOP_A='one\nSHOP_A=two'", "one\nSHOP_A=two"),
        ("SHOP_A=$SHOP_B-${SHOP_C:-${SHOP_B}}-\\$x\nSHOP_B=b", "b-b-$x"),
        ("SHOP_A=a$SHOP_A", "a"),
    ],
)
def test_the_syntax_is_that_of_dotenv(loaded, text, value):
    (function,) = loaded("useDotenv: true" + FUNCTION, {".env": text}).functions

    assert function.environment == {"SHOP_A": value}


def test_version_4_expands_only_with_braces_and_an_unset_variable_is_a_warning(loaded):
    head = "frameworkVersion: 4" + FUNCTION
    plain, braces = (loaded(head, {".env": f"SHOP_A=a${it}"}) for it in ("SHOP_B", "{SHOP_B}"))

    assert [it.functions[0].environment["SHOP_A"] for it in (plain, braces)] == ["a$SHOP_B", "a"]
    assert "line 1: SHOP_A refers to a variable that is not set" in braces.warnings[0]


def test_a_wrong_line_is_named_and_not_quoted(loaded):
    (warning,) = loaded("useDotenv: true", {".env": "A='\n'\nSHOP_A hunter2"}).warnings

    assert warning.endswith(".env, line 3: this line is not NAME=VALUE, so it is skipped")


def test_the_plugin_gives_its_variables_to_functions(loaded):
    head = "plugins: [serverless-dotenv-plugin]\ncustom: {dotenv: {exclude: [SHOP_STAGE]}}"

    (function,) = loaded(head + FUNCTION, FILES | {".env.local": "SHOP_B=local"}).functions

    assert function.environment == {"SHOP_A": "base", "SHOP_B": "local"}
