"""The variables of a serverless.yml."""

from __future__ import annotations

import textwrap

import pytest

from support.templates import SERVERLESS_SERVICE, read, refusal, table

BESIDE = {"app/config/dev.json": '{"table": {"name": "${self:service}-file"}}'}


def service(name: str, more: str = "") -> str:
    return f"{SERVERLESS_SERVICE}{more}resources:\n" + textwrap.indent(
        table(f"TableName: {name}"), "  "
    )


@pytest.mark.parametrize(
    "written, parameters, name",
    [
        ("${self:service}-${sls:stage}", {}, "shop-dev"),
        ("${self:provider.stage}-${aws:region}", {"stage": "prod"}, "prod-eu-west-1"),
        ("${self:custom.names.${opt:stage, 'dev'}}", {}, "first"),
        ("${self:custom.names.${opt:stage, self:provider.stage}}", {"stage": "prod"}, "second"),
        ("${env:TABLE}.${env:OTHER, 7}.${self:custom.list.1}", {}, "from-env.7.one"),
        ("${param:size}", {"stage": "prod"}, "large"),
        ("${self:custom.config.table.name}", {}, "shop-file"),
        ("${file(config/dev.json):table.name}", {}, "shop-file"),
        ("${file(absent.yml):name, ${opt:name, 'fallback'}}", {}, "fallback"),
        ("!Sub ${AWS::StackName}.${AWS::Region}.${self:service}", {}, "shop-dev.eu-west-1.shop"),
    ],
)
def test_a_variable_is_resolved(written, parameters, name):
    given = {"parameters": parameters, "environment": {"TABLE": "from-env"}, "beside": BESIDE}
    (found,) = read(service(written), **given).tables

    assert found.name == name
    assert found.as_created().tags == (("STAGE", parameters.get("stage", "dev")), ("team", "shop"))


@pytest.mark.parametrize(
    "written, said",
    [
        ("${opt:name}", "line 19: ${opt:name} has no value; give --parameter name=VALUE"),
        ("${env:NAME}", "the environment has no NAME; give --parameter NAME=VALUE"),
        ("${self:custom.secret, 'abc'}", "line 8: ${ssm:/needed/by/no/table} has no value; give"),
        ("${file(name.js):name}", "give --parameter 'file(name.js):name=VALUE'"),
        ("${file(name.js)}", "${file(name.js)} is code, which is not run"),
        ("${file(absent.yml)}", "line 19: app/absent.yml: there is no such file"),
        ("${self:custom.circle}", "line 9: refers to itself"),
        ("a-${self:custom.names}", "must be a text"),
        ("a-${self:service", "lacks its closing }"),
    ],
)
def test_a_variable_without_a_value_is_refused(written, said):
    assert said in refusal(service(written))


def test_variables_that_double_at_each_level_are_refused():
    levels = "".join(f"  v{n}: {f'${{self:custom.v{n + 1}}}' * 2}\n" for n in range(30))

    said = refusal(service("${self:custom.v0}", f"{levels}  v30: {'x' * 100}\n"))

    assert "a text of more than 65536 characters" in said
