"""Writes the Python client's table of shapes from botocore's models, for `make client-shapes`.

It takes the names and types of operations and members, and none of the documentation. This is the
only step that reads botocore, so a newer one changes nothing until somebody runs it.
"""

from __future__ import annotations

import json
import sys
from pathlib import Path
from typing import Any

import botocore.session

HEAD = '''\
"""DynamoDB's operations, and the kind of each member of their requests and answers.

A kind is the name of a scalar, an enum or a structure, or `list[KIND]`, or `dict[KIND]`.

`make client-shapes` wrote this file. Do not edit it. It is derived from the service models of
botocore {version}: Copyright Amazon.com, Inc. or its affiliates, under the Apache License 2.0.
"""
'''
SERVICES = ("dynamodb", "dynamodbstreams")
# Where Stator takes or answers more than the models say.
OWN_MEMBERS = {
    "BatchWriteItemRequest": {"StatorSkipIndexViolations": "boolean"},
    "ExportDescription": {"DestinationType": "string"},
    "BatchStatementError": {"Code": "string"},
}


class Shapes:
    """Collects the shapes that operations reach, each after those that it uses."""

    def __init__(self) -> None:
        self.operations: list[str] = []
        self.tokens: dict[str, str] = {}
        self.enums: dict[str, list[str]] = {}
        self.structures: dict[str, dict[str, str]] = {}
        self.required: dict[str, list[str]] = {}

    def add_operation(self, operation: Any) -> None:
        self.operations.append(operation.name)
        for member in operation.idempotent_members:
            self.tokens[operation.name] = member
        self._add_structure(f"{operation.name}Request", operation.input_shape)
        self._add_structure(f"{operation.name}Response", operation.output_shape)

    def _add_structure(self, name: str, shape: Any) -> None:
        members = shape.members if shape else {}
        own = OWN_MEMBERS.get(name, {})
        kinds = {member: own.get(member) or self._kind(held) for member, held in members.items()}
        self.structures[name] = kinds | own
        if shape and shape.required_members:
            self.required[name] = list(shape.required_members)

    def _kind(self, shape: Any) -> str:
        name: str = shape.name
        match shape.type_name:
            case "structure":
                if name != "AttributeValue":  # The client knows that one by heart.
                    self._add_structure(name, shape)
                return name
            case "list":
                return f"list[{self._kind(shape.member)}]"
            case "map":
                return f"dict[{self._kind(shape.value)}]"
            case "string" if shape.enum:
                self.enums[name] = list(shape.enum)
                return name
            case scalar:
                return str(scalar)


def read_shapes() -> Shapes:
    shapes = Shapes()
    for service in SERVICES:
        model = botocore.session.get_session().get_service_model(service)
        for name in model.operation_names:
            shapes.add_operation(model.operation_model(name))
    return shapes


def _table(head: str, rows: dict[str, Any]) -> str:
    lines = "".join(f"    {json.dumps(name)}: {json.dumps(row)},\n" for name, row in rows.items())
    return f"{head} = {{\n{lines}}}\n"


def source() -> str:
    """Return the text of the module."""
    shapes = read_shapes()
    names = "".join(f'    "{name}",\n' for name in shapes.operations)
    parts = [
        HEAD.format(version=botocore.__version__),
        f"OPERATIONS = (\n{names})\n",
        "# The member under which the server carries out a repeated request only once.\n"
        + _table("TOKENS: dict[str, str]", shapes.tokens),
        _table("ENUMS: dict[str, list[str]]", shapes.enums),
        _table("STRUCTURES: dict[str, dict[str, str]]", shapes.structures),
        _table("REQUIRED: dict[str, list[str]]", shapes.required),
    ]
    return "\n".join(parts)


if __name__ == "__main__":
    Path(sys.argv[1]).write_text(source(), encoding="utf-8")
