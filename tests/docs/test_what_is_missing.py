"""No operation of botocore's model is missing, and no member but those of docs/differences.md."""

from __future__ import annotations

import importlib
import pkgutil
from functools import cache
from typing import Any

import pytest

from docs.pages import ROOT, table_rows
from stator_core import requests
from stator_core.features import backups, global_tables
from stator_core.requests.members.shapes import Structure
from support.blackbox import Connection
from support.service_clients import model_of

PAGE = (ROOT / "docs" / "differences.md").read_text(encoding="utf-8")
SERVICES = ("dynamodb", "dynamodbstreams")


@cache
def model(service: str) -> Any:
    return model_of(service)


def service_of(operation: str) -> str:
    return next(each for each in SERVICES if operation in model(each).operation_names)


def test_every_operation_of_aws_is_served(connection: Connection) -> None:
    def is_unknown(service: str, operation: str) -> bool:
        target = {"X-Amz-Target": f"{model(service).metadata['targetPrefix']}.{operation}"}
        return connection.call(operation, {}, **target).error == "UnknownOperationException"

    known = [(service, name) for service in SERVICES for name in model(service).operation_names]

    assert [each for each in known if is_unknown(*each)] == []
    assert is_unknown("dynamodb", "SearchNothing")


def known_members() -> dict[str, set[str]]:
    """What each operation's shape knows, by operation."""
    modules = [
        importlib.import_module(module.name)
        for package in (requests, backups, global_tables)
        for module in pkgutil.walk_packages(package.__path__, f"{package.__name__}.")
    ]
    shapes = [shape for m in modules for shape in vars(m).values() if isinstance(shape, Structure)]
    return {
        shape.name.removesuffix("Input"): set(shape.members)
        for shape in shapes
        if shape.name.endswith("Input")
    }


@pytest.mark.long
def test_the_members_on_the_page_are_all_of_awss_that_are_not_known() -> None:
    missing: dict[str, set[str]] = {}
    for operation, known in known_members().items():
        shape = model(service_of(operation)).operation_model(operation).input_shape
        for member in set(shape.members) - known:
            missing.setdefault(member, set()).add(operation)
    page = {row[0].strip("`"): set(row[1].split(", ")) for row in table_rows(PAGE, "member")}

    assert page == missing


@pytest.mark.parametrize(
    "member,operation",
    [
        (row[0].strip("`"), operation)
        for row in table_rows(PAGE, "member")
        for operation in row[1].split(", ")
    ],
)
def test_a_member_that_is_not_there_is_refused_by_its_name(
    member: str, operation: str, connection: Connection, client: Any, create_table: Any
) -> None:
    table = create_table()
    body: dict[str, Any] = {"TableName": table, member: [{}]}
    if operation == "CreateTable":
        body |= {
            "TableName": f"{table}.other",
            "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
            "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
            "BillingMode": "PAY_PER_REQUEST",
        }

    answer = connection.call(operation, body)

    assert answer.error == "ValidationException"
    assert member in str(answer.message)
