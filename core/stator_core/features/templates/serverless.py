"""A `serverless.yml` as the stack that the Serverless Framework would deploy.

Its `resources` are CloudFormation's. Its functions are rewritten as SAM's, so that `functions.py`
reads both. Serverless Framework's documentation, "Resources" and "Kinesis & DynamoDB".
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from typing import Any, Final

from stator_core.features.templates.dotenv import has_plugin
from stator_core.features.templates.serverless_seeds import read_seeds
from stator_core.features.templates.stacks import FUNCTION_NAME_CHARACTERS_MAX, Stack
from stator_core.features.templates.template import Deployment, Reading
from stator_core.features.templates.values import DEPTH_MAX, Value
from stator_core.features.templates.variables import Variables
from stator_core.json_types import Json
from stator_core.located import FileRefused, Members, Place

_SECTIONS: Final = ("Parameters", "Mappings", "Conditions", "Resources", "Outputs")
_EXTENSION_LEVELS: Final = 2  # the resource and its Properties
_EVENT_MEMBERS: Final = {
    "arn": "Stream",
    "batchSize": "BatchSize",
    "batchWindow": "MaximumBatchingWindowInSeconds",
    "bisectBatchOnFunctionError": "BisectBatchOnFunctionError",
    "destinations": "DestinationConfig",
    "enabled": "Enabled",
    "maximumRecordAgeInSeconds": "MaximumRecordAgeInSeconds",
    "maximumRetryAttempts": "MaximumRetryAttempts",
    "parallelizationFactor": "ParallelizationFactor",
    "startingPosition": "StartingPosition",
    "startingPositionTimestamp": "StartingPositionTimestamp",
    "tumblingWindowInSeconds": "TumblingWindowInSeconds",
}
_EVENT_DEFAULTS: Final = {"BatchSize": "10", "StartingPosition": "TRIM_HORIZON"}
_TIMEOUT_SECONDS: Final = "6"


def stacks_of(document: Any, place: Place, reading: Reading) -> list[Stack]:
    """Return the service's stacks, and add its seeds to the template. Raises FileRefused."""
    variables = Variables(document, place, reading)
    service, provider = variables.root, variables.root["provider"]
    template = _sections(service["resources"], variables)
    try:
        _add_functions(template, service)
    except FileRefused:
        if reading.given.runs_functions:  # Otherwise no table needs them.
            raise
    if reading.given.runs_functions:
        with reading.tolerating("the functions run without their layers"):
            _add_layers(template, service)
        with reading.tolerating("the functions do not get the variables of .env"):
            _add_dotenv(template, variables)
    usual = Value("${self:service}-${sls:stage}", place, variables.expand)
    known = {
        "AWS::StackName": provider["stackName"] if provider["stackName"].written else usual,
        "AWS::Region": Value("${aws:region}", place, variables.expand),
    }
    stack = Stack(template, place, reading, Deployment(), Value(known, place), variables.expand)
    given = Value(provider["stackTags"].data, provider["stackTags"].place, stack.resolve, "tags")
    tags = {str(key): value.text() for key, value in given.members().items() if value.is_given}
    stack.deployment = Deployment(tags={"STAGE": variables.stage()} | tags)
    with suppress(FileRefused):  # It is refused later, if a table needs the name.
        stack.deployment = replace(stack.deployment, name=known["AWS::StackName"].text())
    read_seeds(service, variables.stage(), reading)
    return [stack, *_additional_stacks(stack, variables, known["AWS::Region"])]


def _additional_stacks(main: Stack, variables: Variables, region: Value) -> list[Stack]:
    """Return the stacks of serverless-plugin-additional-stacks.

    The DynamoDB plugins create their tables too.
    """
    stacks: list[Stack] = []
    if not has_plugin(variables.root, "serverless-plugin-additional-stacks"):
        return stacks
    place, reading = main.root.place, main.reading
    with reading.tolerating("not all of additionalStacks are read"):
        for key, part in variables.root["custom"]["additionalStacks"].members().items():
            if not reading.uses(f"stack {key}", part.place):
                continue
            name = part["StackName"].otherwise(f"{main.deployment.name}-{key}").text()
            template, deployment = _sections(part, variables), replace(main.deployment, name=name)
            known = Value({"AWS::Region": region}, place)
            stack = Stack(template, place, reading, deployment, known, variables.expand)
            stack.is_optional = True
            for resource in stack.resources:  # Later steps rely on every resource having a type.
                stack.type_of(resource)
            stacks.append(stack)
    return stacks


def _sections(resources: Value, variables: Variables) -> Json:
    """Merge the parts of `resources` into a template's sections.

    A later part adds to what an earlier one has, and an extension replaces whole properties.
    """
    found = {name: Members(resources.place) for name in (*_SECTIONS, "extensions")}

    def add(section: str, name: str, later: Value, levels: int) -> None:
        place = found[section].places.get(name, later.place)
        earlier = Value(found[section].get(name), place, variables.expand, name)
        found[section].put(name, _merged(earlier, later, levels), place)

    for part in _parts(resources):
        for section in found:
            for name, value in part[section].members().items():
                add(section, name, value, DEPTH_MAX)
    extensions = Value(found.pop("extensions"), resources.place, variables.expand)
    for name, extension in extensions.members().items():
        if name in found["Resources"]:
            add("Resources", name, extension, _EXTENSION_LEVELS)
    return found


def _merged(earlier: Value, later: Value, levels: int) -> Any:
    """Merge two values, lists by position as the Framework does.

    What only one of them has stays unresolved.
    """
    if earlier.written is None or levels == 0:
        return later.written
    if isinstance(earlier.data, dict) and isinstance(later.data, dict):
        members = Members(earlier.place)
        for name, value in earlier.members().items():
            members.put(name, value.written, value.place)
        for name, value in later.members().items():
            members.put(name, _merged(earlier[name], value, levels - 1), value.place)
        return members
    if isinstance(earlier.data, list) and isinstance(later.data, list):
        first, second = earlier.items(), later.items()
        both = [_merged(one, other, levels - 1) for one, other in zip(first, second, strict=False)]
        return both + [each.written for each in (*first[len(both) :], *second[len(both) :])]
    return later.written


def _parts(section: Value) -> list[Value]:
    """Return the parts of a section, which may be a list of files whose contents are merged."""
    return section.given_items() if isinstance(section.data, list) else [section]


def _add_functions(template: Json, service: Value) -> None:
    provider = service["provider"]
    template["Globals"] = {
        "Function": _renamed(provider, {"runtime": "Runtime", "timeout": "Timeout"})
    }
    template["Globals"]["Function"].setdefault("Timeout", _TIMEOUT_SECONDS)
    template["Globals"]["Function"].setdefault("Runtime", "nodejs")
    template["Globals"]["Function"]["Environment"] = _environment(provider)
    names = {"name": "FunctionName", "handler": "Handler", "runtime": "Runtime"}
    names |= {"timeout": "Timeout", "module": "CodeUri", "layers": "Layers"}
    for part in _parts(service["functions"]):
        for key, function in part.members().items():
            properties = _renamed(function, names)
            name = f"${{self:service}}-${{sls:stage}}-{key[:FUNCTION_NAME_CHARACTERS_MAX]}"
            properties.setdefault("FunctionName", name)
            properties["Environment"] = _environment(function)
            if "Layers" not in properties:  # Unlike in SAM, a function's own replace the shared.
                properties.put("Layers", provider["layers"].written, provider["layers"].place)
            if function["image"].written is not None:
                properties["Runtime"] = "a container image"
            events = [each for each in function["events"].items() if isinstance(each.data, dict)]
            streams = [each["stream"] for each in events if _is_of_dynamodb(each["stream"])]
            properties["Events"] = {str(number): _event(it) for number, it in enumerate(streams)}
            template["Resources"].put(
                _logical_id(key, "LambdaFunction"),
                {"Type": "AWS::Serverless::Function", "Properties": properties},
                function.place,
            )


def _add_layers(template: Json, service: Value) -> None:
    for part in _parts(service["layers"]):
        for key, layer in part.members().items():
            content = layer["package"]["artifact"].otherwise(layer["path"])
            resource = {"Type": "AWS::Lambda::LayerVersion", "Properties": {"Content": content}}
            template["Resources"].put(_logical_id(key, "LambdaLayer"), resource, layer.place)


def _add_dotenv(template: Json, variables: Variables) -> None:
    if defined := variables.dotenv.of_functions():
        shared = variables.root["provider"]["environment"]
        merged = _renamed(shared, {name: name for name in shared.members()})
        for name in filter(str.isidentifier, defined):  # Lambda accepts no other names.
            merged[name] = Value(defined[name], shared.place)
        template["Globals"]["Function"]["Environment"]["Variables"] = merged


def _logical_id(key: str, suffix: str) -> str:
    name = key.replace("-", "Dash").replace("_", "Underscore")
    return f"{name[:1].upper()}{name[1:]}{suffix}"


def _renamed(value: Value, names: dict[str, str]) -> Members:
    """Return the members in `names` under their new names, unresolved and with their places."""
    renamed = Members(value.place)
    for name, member in value.members().items():
        if name in names and member.written is not None:
            renamed.put(names[name], member.written, member.place)
    return renamed


def _environment(owner: Value) -> Members:
    return _renamed(owner, {"environment": "Variables"})


def _is_of_dynamodb(stream: Value) -> bool:
    if not isinstance(stream.data, dict):
        return ":dynamodb:" in stream.otherwise("").text()
    if stream["type"].is_given:
        return stream["type"].text() == "dynamodb"
    return ":dynamodb:" in stream["arn"].text()


def _event(stream: Value) -> Members:
    if not isinstance(stream.data, dict):
        stream = Value({"arn": stream}, stream.place)
    properties = _renamed(stream, _EVENT_MEMBERS)
    if not isinstance(stream["arn"].data, dict):
        properties["Stream"] = stream["arn"]
    for name, default in _EVENT_DEFAULTS.items():
        properties.setdefault(name, default)
    if (response := stream["functionResponseType"]).is_given:
        properties["FunctionResponseTypes"] = [response]
    patterns = stream["filterPatterns"].items()
    filters = [{"Pattern": {"Fn::ToJsonString": each.written}} for each in patterns]
    properties.put("FilterCriteria", {"Filters": filters}, stream["filterPatterns"].place)
    event = Members(stream.place)
    event["Type"] = "DynamoDB"
    event.put("Properties", properties, stream.place)
    return event
