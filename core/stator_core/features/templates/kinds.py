"""Tells the kind of each file by what it holds, and gathers what they all ask for."""

from __future__ import annotations

import posixpath
from collections.abc import Iterable, Iterator
from typing import Final

from stator_core.features.templates import (
    cloudformation,
    descriptions,
    functions,
    objects,
    serverless,
    workbench,
)
from stator_core.features.templates.stacks import FUNCTIONS, TABLES, Stack
from stator_core.features.templates.template import Given, Reading, Template, WantedTable
from stator_core.features.templates.values import Value
from stator_core.located import FileRefused, Place

CDK_ENDING: Final = ".template.json"
KINDS: Final = (
    "a template of CloudFormation, SAM or the CDK, a serverless.yml, a NoSQL Workbench model, "
    "the JSON of create-table or describe-table, or Table objects"
)


def template_of(files: Iterable[str], given: Given) -> Template:
    """Raises FileRefused."""
    reading = Reading(given)
    template = reading.template
    stacks: list[tuple[Stack, dict[str, str]]] = []
    global_tables: list[Value] = []
    for document in _documents(files, given):
        data, place = document.data, document.place
        if "service" in data and "provider" in data:
            stack, tags = serverless.stack_of(data, place, reading)
            stacks += [(each, tags) for each in stack.with_nested()]
        elif "Resources" in data or place.file.endswith(CDK_ENDING):  # Its stacks may be empty.
            stack = Stack(data, place, reading, _stack_name(place))
            stacks += [(each, {}) for each in stack.with_nested()]
        elif data.get("kind") == "GlobalTable":
            global_tables.append(document)
        else:
            template.tables += _plain_tables(document, reading)
    for stack, _ in stacks:
        _add_exports(stack, reading)
    for stack, tags in stacks:
        template.tables += cloudformation.tables_of(stack, tags)
    _check_names(template.tables)
    for each in global_tables:
        template.endpoints |= objects.add_regions(each, reading)
    functions.read_functions([stack for stack, _ in stacks], reading)
    for stack, _ in stacks:
        _count_others(stack, reading)
    _add_notes(reading)
    return template


def _documents(files: Iterable[str], given: Given) -> Iterator[Value]:
    """Each is a mapping. A list of them stands for its items, as does Kubernetes' List."""
    for file in files:
        for document in given.read(file) or [None]:
            value = Value(document, getattr(document, "place", Place(file)))
            if isinstance(document, dict) and document.get("kind") == "List":
                value = value["items"]
            for each in value.items() if isinstance(value.data, list) else [value]:
                if not isinstance(each.data, dict):
                    raise each.refused(f"this is not {KINDS}")
                yield each


def _plain_tables(document: Value, reading: Reading) -> list[WantedTable]:
    """Of the kinds that have no functions or variables."""
    if document["DataModel"].is_given:
        return workbench.tables_of(document)
    if document["apiVersion"].is_given and document["kind"].is_given:
        if (document["apiVersion"].text(), document["kind"].text()) == (
            objects.API_VERSION,
            "Table",
        ):
            return [objects.table_of(document)]
        reading.passed_over[document["kind"].text()] += 1
        return []
    for name in ("Table", "TableDescription"):
        if document[name].is_given:
            return [descriptions.of_description(document[name])]
    if document["TableStatus"].is_given:
        return [descriptions.of_description(document)]
    if document["KeySchema"].is_given or document["TableName"].is_given:
        return [descriptions.of_request(document)]
    raise document.refused(f"this is not {KINDS}")


def _stack_name(place: Place) -> dict[str, Value]:
    """The CDK names a template's file after its stack."""
    name = posixpath.basename(place.file)
    if not name.endswith(CDK_ENDING):
        return {}
    return {"AWS::StackName": Value(name.removesuffix(CDK_ENDING), place)}


def _add_exports(stack: Stack, reading: Reading) -> None:
    for output in stack.root["Outputs"].members().values():
        if isinstance(output.written, dict) and "Export" in output.written:
            reading.exports.append((output["Export"]["Name"], output["Value"]))
    reading.asked |= set(stack.root["Parameters"].members())


def _check_names(tables: list[WantedTable]) -> None:
    places: dict[str, Place] = {}
    for table in tables:
        if places.get(table.name) == table.place:
            why = f"two stacks would make the table {table.name}"
            raise FileRefused(table.place, f"{why}; give it a TableName that differs between them")
        if table.name in places:
            raise FileRefused(table.place, f"table {table.name} is in {places[table.name]} already")
        places[table.name] = table.place


def _count_others(stack: Stack, reading: Reading) -> None:
    called = {each.function for each in reading.template.mappings}
    places = {each.place for each in reading.template.mappings}
    for name, resource in stack.resources.items():
        kind = stack.type_of(name) or "::".join(name.split("::")[:2])
        if kind == "Fn::ForEach" and any(each in repr(resource.written) for each in TABLES):
            raise resource.refused("Fn::ForEach is not resolved here; write each table")
        is_used = kind in (*TABLES, cloudformation.REPLICA) or stack.nested(name) is not None
        if called and kind in FUNCTIONS:
            is_used = _name_or_none(stack, name) in called
        elif kind == functions.MAPPING:
            is_used = resource["Properties"].place in places
        if not is_used:
            reading.passed_over[kind] += 1


def _name_or_none(stack: Stack, resource: str) -> str | None:
    try:
        return stack.name_of(resource)
    except FileRefused:
        return None


def _add_notes(reading: Reading) -> None:
    notes = reading.template.notes
    if others := reading.passed_over:
        counts = ", ".join(f"{number} {kind}" for kind, number in others.most_common())
        notes.insert(0, f"other resources are passed over: {counts}")
    if unused := [name for name in reading.given.parameters if name not in reading.asked]:
        notes.append(f"nothing that is made needs --parameter {', '.join(unused)}")
    if not reading.template.tables:
        notes.append("there is no table to make")
