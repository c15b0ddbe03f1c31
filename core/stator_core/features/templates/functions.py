"""The functions of a stack that DynamoDB's streams call, and their event source mappings.

AWS: SAM Developer Guide, "AWS::Serverless::Function", "DynamoDB" and "Globals"; CloudFormation
Template Reference, "AWS::Lambda::Function" and "AWS::Lambda::EventSourceMapping".

A layer's modules lie in `python/` or `python/lib/python3.X/site-packages/`, as at Lambda. With
SAM's `BuildMethod` they lie at its top. A `StreamArn` in the environment has the label `latest`.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from stator_core.features.templates.stacks import FUNCTIONS, LAYERS, Stack
from stator_core.features.templates.template import (
    Reading,
    WantedFunction,
    WantedLayer,
    WantedMapping,
    beside,
    refusing,
)
from stator_core.features.templates.transforms import is_transform
from stator_core.features.templates.values import Unresolved, Value
from stator_core.features.triggers import mappings, members
from stator_core.features.triggers.trigger import TIMEOUT_SECONDS_MAX
from stator_core.located import FileRefused
from stator_core.model.tables.arn import stream_arn

MAPPING: Final = "AWS::Lambda::EventSourceMapping"
TIMEOUT_SECONDS: Final = 3  # Lambda's default
# What a mapping has where its template says nothing, also when it has said something before.
DEFAULTS: Final = {
    "BatchSize": 100,
    "MaximumBatchingWindowInSeconds": 0,
    "MaximumRetryAttempts": -1,
    "MaximumRecordAgeInSeconds": -1,
    "BisectBatchOnFunctionError": False,
    "ParallelizationFactor": 1,
    "TumblingWindowInSeconds": 0,
    "FunctionResponseTypes": [],
    "FilterCriteria": {"Filters": []},
    "Enabled": True,
}
START: Final = ("StartingPosition", "StartingPositionTimestamp")
_SHAPES: Final = {name: members.OPERATIONS[members.CREATE][0][name] for name in (*DEFAULTS, *START)}
_STREAM: Final = re.compile(r"arn:[\w-]+:dynamodb:[^:]*:[^:]*:table/([^/]+)/stream/.*")
_OTHER_SOURCE: Final = re.compile("AWS::(SQS|Kinesis|MSK|AmazonMQ|DocDB)::")
_ANY_TIME: Final = 1e10


def read_functions(stacks: list[Stack], reading: Reading) -> None:
    """Add the functions to the template, whose tables must have been read.

    Raises FileRefused only if the functions are to run.
    """
    if not reading.given.runs_functions:
        _note_not_run(stacks, reading)
        return
    found: dict[str, bool] = {}  # by name: whether it can be called
    for stack in stacks:
        with stack.tolerating(f"not all functions of {stack.label} are called"):
            for function, table, event in _events(stack):
                if table not in {each.name for each in reading.template.tables}:
                    reading.note(event.place, f"{function} is not called: no template has {table}")
                    continue
                if function not in found:
                    found[function] = _add_function(stacks, reading, function, event)
                if found[function]:
                    _add_mapping(reading, function, table, event)


def _note_not_run(stacks: list[Stack], reading: Reading) -> None:
    try:
        names = dict.fromkeys(name for stack in stacks for name, _, _ in _events(stack))
    except FileRefused:
        return  # No table needs what is wrong with a function.
    if names:
        said = f"functions are called only by stator local --run-functions: {', '.join(names)}"
        reading.template.notes.append(said)


def _events(stack: Stack) -> Iterator[tuple[str, str, Value]]:
    """Yield a function's name, a table's name and the properties of each event that joins them."""
    for name, resource in stack.of_type("AWS::Serverless::Function"):
        for event in resource["Properties"]["Events"].members().values():
            if is_transform(event.name):  # It was not expanded, and resolving it says why.
                with stack.reading.tolerating(f"these events of {name} are passed over"):
                    _ = event.data
            elif event["Type"].data == "DynamoDB":
                stream = event["Properties"]["Stream"]
                if not (table := _STREAM.fullmatch(stream.text())):
                    raise stream.refused("Stream must be the ARN of a table's stream")
                yield stack.name_of(name), table[1], event["Properties"]
    for _, resource in stack.of_type(MAPPING):
        properties = resource["Properties"]
        try:
            table = _STREAM.fullmatch(properties["EventSourceArn"].otherwise("").text())
        except Unresolved as unresolved:
            if not unresolved.of_resource:
                raise
            if stack.reading.given.runs_functions and not _OTHER_SOURCE.search(str(unresolved)):
                stack.reading.template.warnings.append(f"{unresolved} if it is a table's stream")
            continue
        if table is not None:
            if not (function := members.FUNCTION.fullmatch(properties["FunctionName"].text())):
                raise properties["FunctionName"].refused("FunctionName is no name or ARN")
            yield stack.function_aliases.get(function[1], function[1]), table[1], properties


def _add_mapping(reading: Reading, function: str, table: str, event: Value) -> None:
    """Add an event source mapping to the template, checked as its request will be."""
    wanted = next(each for each in reading.template.tables if each.name == table)
    created, given = wanted.as_created(), DEFAULTS | event.picked(_SHAPES)
    if created.latest_stream_label is None:
        raise event.refused(f"{function} cannot be called: table {table} has no stream")
    if any((it.function, it.table) == (function, table) for it in reading.template.mappings):
        raise event.refused(f"{function} has an event of table {table} already")
    if event["KmsKeyArn"].written is not None:
        raise event.refused(
            f"the filters of {function} get no key of their own: leave KmsKeyArn out"
        )
    source = stream_arn(created.arn, created.latest_stream_label)
    with refusing(event.place, f"the event of {function}"):
        request = given | {"EventSourceArn": source, "FunctionName": function}
        mappings.created(request, {table: created}, "", _ANY_TIME)
    if (destination := event["DestinationConfig"]).written is not None:
        reading.note(destination.place, f"the failure destination of {function} is passed over")
    reading.template.mappings.append(WantedMapping(event.place, function, table, given))


def _add_function(stacks: list[Stack], reading: Reading, name: str, event: Value) -> bool:
    """Add a function, and return whether it can be called. `--function` overrides the template."""
    if name in reading.given.bound:
        return True
    why = "is in no template"
    for stack, resource in _named(stacks, name):
        runtime = _setting(stack, resource, "Runtime").otherwise("a container image").text()
        code = _code(stack, resource) if runtime.startswith("python") else None
        if code is not None:
            reading.template.functions.append(_function(stack, resource, name, *code))
            return True
        why = "has no local code" if runtime.startswith("python") else f"is for {runtime}"
    binding = f"--function {name}=URL or --function {name}=runtime:PORT would bind it"
    reading.note(event.place, f"the function {name} {why}, and is not called; {binding}")
    return False


def _named(stacks: list[Stack], name: str) -> Iterator[tuple[Stack, Value]]:
    for stack in stacks:
        for logical_id, resource in stack.of_type(*FUNCTIONS):
            try:
                if stack.name_of(logical_id) == name:
                    yield stack, resource
                    return
            except Unresolved:
                continue  # The name of another function, which no stream calls.


def _globals(stack: Stack, resource: Value) -> Value:
    if resource["Type"].text() == "AWS::Serverless::Function":
        return stack.root["Globals"]["Function"]
    return Value(None, resource.place)


def _setting(stack: Stack, resource: Value, name: str) -> Value:
    own, of_all = resource["Properties"][name], _globals(stack, resource)[name]
    return own.otherwise(of_all) if of_all.is_given else own


def _code(stack: Stack, resource: Value) -> tuple[str, str | None] | None:
    """Return a function's directory, and its code if that is inline.

    The result is None if the code is in a bucket or an archive.
    """
    properties, file = resource["Properties"], stack.root.place.file
    path = resource["Metadata"]["aws:asset:path"].otherwise(properties["Code"])
    inline = properties["InlineCode"]
    if isinstance(path.data, dict):
        inline = path["ZipFile"]
        if not inline.is_given and (asset := stack.asset(path["S3Key"])):
            return None if asset.endswith(".zip") else (asset, None)
    elif resource["Type"].text() == "AWS::Serverless::Function":
        path = path.otherwise(_setting(stack, resource, "CodeUri")).otherwise(".")
    if inline.is_given:
        return "", inline.text()
    if not isinstance(path.data, str) or "://" in path.data or path.data.endswith(".zip"):
        return None
    return beside(file, path.text()), None


def _function(
    stack: Stack, resource: Value, name: str, folder: str, inline: str | None
) -> WantedFunction:
    timeout = _setting(stack, resource, "Timeout").otherwise(str(TIMEOUT_SECONDS))
    if not 0 < timeout.whole_number() <= TIMEOUT_SECONDS_MAX:
        raise timeout.refused(f"Timeout is from 1 to {TIMEOUT_SECONDS_MAX} seconds")
    variables: dict[str, Value] = {}
    for properties in (_globals(stack, resource), resource["Properties"]):
        variables |= properties["Environment"]["Variables"].members()
    environment = {str(key): value.text() for key, value in variables.items() if value.is_given}
    for key, text in environment.items():
        if not re.fullmatch(r"\w+", key, re.ASCII) or "\0" in text:
            raise variables[key].refused(f"{key} cannot be a variable of the environment")
    handler = _setting(stack, resource, "Handler").text().removeprefix("./").replace("/", ".")
    seconds = timeout.whole_number()
    layers = tuple(_layers(stack, resource, name))
    return WantedFunction(
        resource.place, name, handler, folder, inline, seconds, environment, layers
    )


def _layers(stack: Stack, resource: Value, function: str) -> list[WantedLayer]:
    """Return a function's local layers. Any other only warns, as its packages may be installed."""
    layers = []
    for properties in (_globals(stack, resource), resource["Properties"]):
        with stack.reading.tolerating(f"{function} runs without these layers"):
            for reference in properties["Layers"].items():
                with stack.reading.tolerating(f"{function} runs without this layer"):
                    if reference.is_given:
                        layers.append(_layer(stack.peers, reference))
    return layers


def _layer(stacks: list[Stack], reference: Value) -> WantedLayer:
    arn = reference.text()
    for stack in stacks:
        for name, resource in stack.resources.items():
            if stack.type_of(name) not in LAYERS or stack.layer_arn(name) != arn:
                continue
            properties, metadata = resource["Properties"], resource["Metadata"]
            content = metadata["aws:asset:path"].otherwise(properties["ContentUri"])
            content = content.otherwise(properties["Content"])
            if isinstance(content.data, str) and "://" not in content.data:
                is_source = metadata["BuildMethod"].is_given
                path = beside(stack.root.place.file, content.text())
                return WantedLayer(resource.place, path, is_source)
            if asset := stack.asset(content):
                return WantedLayer(resource.place, asset, is_source=False)
    why = f"the layer {arn} has no local code; install its packages in Stator's environment"
    raise reference.refused(why)
