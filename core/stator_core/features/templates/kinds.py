"""Tells the kind of each file by what it holds, and gathers what they all ask for.

Optional parts are includes, loops without tables, variables from `.env` files, the conditions of
exports, tags from the CDK's manifest or a parent stack, nested stacks that only the manifest leads
to, and Serverless' additional stacks. An include that cannot be read is still refused if a table
looks in it for its `Globals` or for a key of `Mappings`.

Of two equal keys in a mapping the last is used, with a warning. Kubernetes objects refuse them,
because there they usually mean that a `---` is missing.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import nullcontext
from dataclasses import replace
from typing import Final

from stator_core.features.templates import (
    cloudformation,
    descriptions,
    functions,
    names,
    objects,
    serverless,
    workbench,
)
from stator_core.features.templates.stacks import FUNCTIONS, LAYERS, TABLES, Stack, has_tables
from stator_core.features.templates.template import (
    Deployment,
    Given,
    Reading,
    Template,
    WantedTable,
)
from stator_core.features.templates.transforms import is_transform
from stator_core.features.templates.values import Unresolved, Value
from stator_core.located import FileRefused, Place

CDK_ENDING: Final = ".template.json"
KINDS: Final = (
    "a template of CloudFormation, SAM or the CDK, a serverless.yml, a NoSQL Workbench model, "
    "the JSON of create-table or describe-table, or Table objects"
)
_CAUSES_MAX: Final = 3
_SUSPECTS_MAX: Final = 16  # Each costs a reading of all files.


def template_of(files: Collection[str], given: Given) -> Template:
    """Read all the files into one template. Raises FileRefused."""
    reading = Reading(given)
    try:
        _read(files, reading)
    except FileRefused as refused:
        if (template := _without_broken_parts(files, reading, refused)) is not None:
            return template
        if isinstance(refused, Unresolved):
            # The value may be in a file that was not used, and only a warning says why it was not.
            causes = list(dict.fromkeys(reading.template.warnings))[-_CAUSES_MAX:]
            refused.args = (". Warning: ".join([str(refused), *causes]),)
        raise
    return reading.template


def _without_broken_parts(
    files: Collection[str], failed: Reading, refused: FileRefused
) -> Template | None:
    """Read the files again without the optional part that is at fault, or else without any.

    A mistake in one can surface anywhere, such as in a table's name, so only another reading shows
    which part it is. Returns None if the files are refused without them too, or if they name a
    protection.
    """

    def read_without(omits: Callable[[str], bool]) -> Template | None:
        reading = Reading(failed.given, omits)
        try:
            _read(files, reading)
        except FileRefused:
            return None
        if failed.names_protection() or reading.names_protection():
            return None
        omitted = "; ".join(filter(omits, reading.optional_parts))
        reading.template.warnings.append(f"{refused} (loaded without {omitted})")
        return reading.template

    if not failed.optional_parts or (bare := read_without(lambda _: True)) is None:
        return None
    suspects = list(reversed(failed.optional_parts))[:_SUSPECTS_MAX]
    return next(filter(None, (read_without(each.__eq__) for each in suspects)), bare)


def _read(files: Iterable[str], reading: Reading) -> None:
    template = reading.template
    roots: list[Stack] = []
    global_tables: list[Value] = []
    for document in _documents(files, reading.given):
        data, place = document.data, document.place
        reading.documents.append(data)
        if "service" in data and "provider" in data:
            roots += serverless.stacks_of(data, place, reading)
        elif "Resources" in data or place.file.endswith(CDK_ENDING):  # Its stacks may be empty.
            roots.append(Stack(data, place, reading, _deployment(place, reading)))
        elif data.get("kind") == "GlobalTable":
            global_tables.append(document)
        else:
            template.tables += _plain_tables(document, reading)
    _check_names(template.tables)
    stacks = _linked(roots, reading)
    for stack in sorted(stacks, key=lambda each: each.is_optional):
        with stack.tolerating(f"the tables of {stack.label} are not created"):
            _check_transforms(stack, reading)
            tables = cloudformation.tables_of(stack)
            _check_names(template.tables + tables)
            template.tables += tables
    for each in global_tables:
        template.endpoints |= objects.add_regions(each, reading)
    functions.read_functions(stacks, reading)
    for stack in stacks:
        _count_others(stack, reading)
    if reading.unread_values and reading.names_protection():
        raise reading.unread_values[0]
    _add_notes(reading)


def _documents(files: Iterable[str], given: Given) -> Iterator[Value]:
    """Yield the files' mappings. A list, or a Kubernetes List, stands for its items."""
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
    """Return the tables of a document whose kind has no functions or variables."""
    if document["DataModel"].is_given:
        return workbench.tables_of(document, reading)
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


def _deployment(place: Place, reading: Reading) -> Deployment:
    with reading.tolerating("its settings are not used"):
        deployment = reading.given.deployment_of(place.file)
        if deployment.tags and not reading.uses("the manifest's tags for the stack", place):
            return replace(deployment, tags={})
        return deployment
    return Deployment()


def _linked(roots: list[Stack], reading: Reading) -> list[Stack]:
    """Return these stacks and their nested ones, with final names and able to find each other."""
    names.label_stacks(roots, reading)
    stacks = [each for root in roots for each in root.with_nested()]
    for stack in stacks:
        stack.peers = stacks
        reading.asked |= set(stack.root["Parameters"].members())
    names.separate_tables(stacks, reading)
    names.separate_functions(stacks, reading)
    return stacks


def _check_transforms(stack: Stack, reading: Reading) -> None:
    """Report the macros, loops and includes that were not expanded. A loop of tables is refused."""
    members = (*stack.root.members().items(), *stack.resources.items())
    for name, transform in (each for each in members if is_transform(each[0])):
        is_needed = has_tables(transform.written)
        with nullcontext() if is_needed else reading.tolerating(f"{name} is passed over"):
            _ = transform.data
    declared = stack.root["Transform"]
    for macro in declared.written if isinstance(declared.written, list) else [declared.written]:
        name = str(macro.get("Name") if isinstance(macro, dict) else macro)
        if macro and (name == "AWS::Include" or not name.startswith("AWS::")):
            reading.warn(
                declared.place, f"the macro {name} is not run, so tables may differ at AWS"
            )


def _check_names(tables: list[WantedTable]) -> None:
    places: dict[str, Place] = {}
    for table in tables:
        if places.get(table.name) == table.place:
            why = f"two stacks, or two passes of a loop, would make the table {table.name}"
            raise FileRefused(table.place, f"{why}; give it a TableName that differs between them")
        if table.name in places:
            raise FileRefused(table.place, f"table {table.name} is in {places[table.name]} already")
        places[table.name] = table.place


def _count_others(stack: Stack, reading: Reading) -> None:
    called = {each.function for each in reading.template.mappings}
    places = {each.place for each in reading.template.mappings}
    layers = {it.place for each in reading.template.functions for it in each.layers}
    for name, resource in stack.resources.items():
        kind = stack.type_of(name) or "::".join(name.split("::")[:2])
        is_used = kind in (*TABLES, cloudformation.REPLICA) or stack.nested(name) is not None
        if called and kind in FUNCTIONS:
            is_used = _name_or_none(stack, name) in called
        elif kind == functions.MAPPING:
            is_used = resource["Properties"].place in places
        elif kind in LAYERS:
            is_used = resource.place in layers
        if not is_used:
            reading.passed_over[kind] += 1


def _name_or_none(stack: Stack, resource: str) -> str | None:
    try:
        return stack.name_of(resource)
    except FileRefused:
        return None


def _add_notes(reading: Reading) -> None:
    notes, warnings = reading.template.notes, reading.template.warnings
    for lines in (notes, warnings):  # A value that is resolved twice is reported twice.
        lines[:] = dict.fromkeys(lines)
    if others := reading.passed_over:
        counts = ", ".join(f"{number} {kind}" for kind, number in others.most_common())
        notes.insert(0, f"other resources are passed over: {counts}")
    if unused := [name for name in reading.given.parameters if name not in reading.asked]:
        notes.append(f"nothing that is made needs --parameter {', '.join(unused)}")
    if not reading.template.tables:
        notes.append("there is no table to make")
