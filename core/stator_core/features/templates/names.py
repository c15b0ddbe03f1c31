"""Chooses the names that a deployment would choose: of stacks, and of resources that have none.

A logical id is unique only within its stack, so CloudFormation puts the stack's name before it.
Here a resource keeps its bare logical id, as in `sam local`, unless that would make it share a name
with another. No name depends on the order of the files or on the current directory, because the
next run must find the same tables.
"""

from __future__ import annotations

import hashlib
import posixpath
import re
from collections import defaultdict
from contextlib import suppress
from typing import Final

from stator_core.features.templates.stacks import (
    FUNCTION_NAME_CHARACTERS_MAX,
    FUNCTIONS,
    TABLES,
    Stack,
)
from stator_core.features.templates.template import Reading
from stator_core.located import FileRefused

ONLY_STACK: Final = "local"  # the value of AWS::StackName in `sam local`
_TABLE_NAME_CHARACTERS_MAX: Final = 255


def label_stacks(stacks: list[Stack], reading: Reading) -> None:
    """Label each top-level stack by its name, or by its file if it has no name of its own."""
    names = [each.deployment.name for each in stacks]
    paths = [_path_words(reading.given.directory, each.root.place.file) for each in stacks]
    for stack, name, path in zip(stacks, names, paths, strict=True):
        if name and names.count(name) == 1:
            stack.label = name
        elif len(stacks) == 1:
            stack.label = ONLY_STACK
        else:
            stack.label = _distinct_ending(path, paths, names)


def _path_words(directory: str, file: str) -> list[str]:
    """Return the parts of a path, without those that the templates of all projects have."""
    path = posixpath.splitext(posixpath.normpath(posixpath.join(directory, file)))[0]
    path = re.sub(r"(/\.aws-sam/build)?[./](template|serverless)$", "", path)
    return [re.sub("[^A-Za-z0-9]+", "-", it).strip("-") or "stack" for it in path.split("/")]


def _distinct_ending(path: list[str], paths: list[list[str]], taken: list[str]) -> str:
    for length in range(1, len(path)):
        others = ["-".join(each[-length:]) for each in paths if each != path]
        if (label := "-".join(path[-length:])) not in (*others, *taken):
            return label
    return "-".join(path)


def separate_tables(stacks: list[Stack], reading: Reading) -> None:
    """Rename the tables without a TableName whose logical id is also another table's name."""
    plain = {each.name for each in reading.template.tables}
    for name, owners in _by_name(stacks, TABLES).items():
        unnamed = [
            (stack, logical_id)
            for stack, logical_id in owners
            if not stack.resources[logical_id]["Properties"]["TableName"].is_given
        ]
        is_taken = name in plain or len(unnamed) < len(owners)
        for stack, logical_id in unnamed:
            # Adding a nested stack must not rename a table that its parent has already.
            rivals = [(it.is_optional, it.depth) for it, _ in owners if it.label != stack.label]
            if is_taken or any(each <= (stack.is_optional, stack.depth) for each in rivals):
                own = _qualified(stack, logical_id, _TABLE_NAME_CHARACTERS_MAX)
                stack.renamed[logical_id] = own
                why = f"another table would be named {name} too, so this one is named {own}"
                reading.note(stack.resources[logical_id].place, why)


def separate_functions(stacks: list[Stack], reading: Reading) -> None:
    """Rename the functions that share a name, unless `--function` binds that name for all."""
    bound = reading.given.bound
    for name, owners in _by_name(stacks, FUNCTIONS).items():
        for stack, logical_id in owners if len(owners) > 1 else ():
            own = _qualified(stack, logical_id, FUNCTION_NAME_CHARACTERS_MAX)
            place, shared = stack.resources[logical_id].place, f"{len(owners)} functions"
            if name in bound and own not in bound:
                why = f"--function {name} gets the events of {shared}"
                reading.warn(place, f"{why}; --function {own}=URL binds this one alone")
                continue
            stack.renamed[logical_id] = stack.function_aliases[name] = own
            if reading.given.runs_functions:
                reading.note(place, f"{shared} would be named {name}, so this one is named {own}")


def _by_name(stacks: list[Stack], types: tuple[str, ...]) -> dict[str, list[tuple[Stack, str]]]:
    owners = defaultdict(list)
    for stack in stacks:
        for logical_id, resource in stack.resources.items():
            with suppress(FileRefused):  # It is refused later, if its name is needed.
                if stack.type_of(logical_id) in types and stack.is_made(resource):
                    name = stack.name_of(logical_id)
                    owners[name].append((stack, logical_id))
    return owners


def _qualified(stack: Stack, logical_id: str, characters_max: int) -> str:
    name = re.sub("[^A-Za-z0-9_-]", "-", f"{stack.label}-{logical_id}")
    if len(name) <= characters_max:
        return name
    return f"{name[: characters_max - 9]}-{hashlib.sha256(name.encode()).hexdigest()[:8]}"
