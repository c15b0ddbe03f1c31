"""A CloudFormation template's parameters, mappings, conditions and intrinsic functions.

AWS: CloudFormation Template Reference, "Intrinsic function reference", "Pseudo parameters".

If no stack has the name that `Fn::GetStackOutput` asks for, it takes the one template without a
known name that has this output.
"""

from __future__ import annotations

import base64
import hashlib
import json
import re
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, nullcontext
from dataclasses import replace
from functools import cached_property
from typing import Any, Final

from stator_core.features.templates.template import Deployment, Reading, beside
from stator_core.features.templates.transforms import (
    Transforms,
    check_expanded,
    is_transform,
    member_at,
)
from stator_core.features.templates.values import Resolve, Unresolved, Value, as_written
from stator_core.located import Place
from stator_core.model.tables.arn import stream_arn, table_arn

TABLES: Final = (
    "AWS::DynamoDB::Table",
    "AWS::DynamoDB::GlobalTable",
    "AWS::Serverless::SimpleTable",
)
FUNCTIONS: Final = ("AWS::Lambda::Function", "AWS::Serverless::Function")
LAYERS: Final = ("AWS::Lambda::LayerVersion", "AWS::Serverless::LayerVersion")
FUNCTION_NAME_CHARACTERS_MAX: Final = 64
STACKS_DEPTH_MAX: Final = 5
_QUALIFIED: Final = ("AWS::Lambda::Alias", "AWS::Lambda::Version")
_NESTED: Final = {
    "AWS::CloudFormation::Stack": "TemplateURL",
    "AWS::Serverless::Application": "Location",
}
_ASSET: Final = re.compile(r"([0-9a-f]{64})\.(?:zip|json)")
_DYNAMIC: Final = re.compile(r"\{\{resolve:([^{}]+)\}\}")
_SUBSTITUTED: Final = re.compile(r"\$\{([^${}]*)\}")


def has_tables(written: Any) -> bool:
    return any(map(repr(written).__contains__, TABLES))


class Stack:
    """One CloudFormation stack. Its methods raise FileRefused.

    `root` is the template, whose values resolve in this stack.

    `known` are parameters that the kind of file or a parent stack supplies; a flag goes before
    them. `expand` resolves Serverless' variables, which come before CloudFormation's functions.
    """

    def __init__(
        self,
        document: Any,
        place: Place,
        reading: Reading,
        deployment: Deployment,
        known: Value | None = None,
        expand: Resolve = as_written,
    ) -> None:
        self.reading, self.deployment = reading, deployment
        self.root = Value(document, place, self.resolve)
        self.depth = 0  # of nesting
        self.is_optional = False  # A mistake in it is a warning, and the other stacks still load.
        self.peers: list[Stack] = []  # all stacks that are read, whose outputs this one may use
        # `names.py` sets the next three.
        self.label = deployment.name  # tells it from the other stacks
        self.renamed: dict[str, str] = {}  # the names of resources, by their logical ids
        self.function_aliases: dict[str, str] = {}  # the same for functions, by their old names
        self._known, self._expand = known or Value(None, place), expand
        self._transforms = Transforms(reading, self.resolve, expand, has_tables)
        self._types: dict[str, str] = {}
        self._conditions: dict[str, bool] = {}
        self._nested: dict[str, Stack | None] = {}

    def tolerating(self, consequence: str) -> AbstractContextManager[None]:
        return self.reading.tolerating(consequence) if self.is_optional else nullcontext()

    def resolve(self, written: Any, place: Place) -> Any:
        with self.reading.step(place):
            data = self._transforms.applied(self._expand(written, place), place)
            if isinstance(data, str) and _DYNAMIC.search(data):
                return self._replaced(_DYNAMIC, data, place, self._dynamic)
            if not isinstance(data, dict) or len(data) != 1:
                return data
            (name,) = data
            if is_transform(name) or (name != "Ref" and not name.startswith("Fn::")):
                return data
            at = getattr(data, "places", {}).get(name, place)
            return self._function(name, Value(data[name], at, self.resolve, name))

    @cached_property
    def resources(self) -> dict[str, Value]:
        """All resources by their logical ids, whatever their conditions."""
        return self.root["Resources"].members()

    def type_of(self, name: str) -> str:
        if name.startswith("Fn::") or name not in self.resources:
            return ""
        if name not in self._types:
            self._types[name] = self.resources[name]["Type"].otherwise("").text()
        return self._types[name]

    def of_type(self, *types: str) -> Iterator[tuple[str, Value]]:
        """Yield the resources of these types whose conditions hold, with their logical ids."""
        for name, resource in self.resources.items():
            if self.type_of(name) in types and self.is_made(resource):
                yield name, resource

    def name_of(self, resource: str) -> str:
        """Return the name of a table or function. One without a name gets its logical id."""
        if resource in self.renamed:
            return self.renamed[resource]
        properties = self.resources[resource]["Properties"]
        if self.type_of(resource) in TABLES:
            return properties["TableName"].otherwise(resource).text()
        return properties["FunctionName"].otherwise(resource[:FUNCTION_NAME_CHARACTERS_MAX]).text()

    def layer_arn(self, resource: str) -> str:
        """Return an ARN by which a function of any stack finds this layer."""
        owner = f"{self.reading.given.region}:{self.reading.given.account}"
        return f"arn:aws:lambda:{owner}:layer:{self.label}-{resource}:1"

    def asset(self, location: Value) -> str | None:
        """Return the local copy of what the CDK would upload to this S3 key or URL."""
        if not (found := _ASSET.search(repr(location.written))):
            return None
        usual = beside(self.root.place.file, f"asset.{found[1]}")
        return self.deployment.assets.get(found[1], usual if found[0].endswith(".zip") else None)

    def with_nested(self) -> Iterator[Stack]:
        yield self
        for name, _ in self.of_type(*_NESTED):
            if (nested := self.nested(name)) is not None:
                yield from nested.with_nested()

    def nested(self, name: str) -> Stack | None:
        """Return the stack of this resource, if it is one and its template is a local file."""
        if name not in self._nested and self.type_of(name) in _NESTED:
            resource = self.resources[name]
            path = resource["Metadata"]["aws:asset:path"]
            path = path.otherwise(resource["Properties"][_NESTED[self.type_of(name)]])
            self._nested[name] = None
            if isinstance(path.written, str) and "://" not in path.written:
                self._nest(name, beside(path.place.file, path.text()), path, self.is_optional)
            elif (file := self.asset(path)) and self.reading.uses(f"stack {name}", path.place):
                with self.reading.tolerating(f"the nested stack {name} is passed over"):
                    self._nest(name, file, path, is_optional=True)
        return self._nested.get(name)

    def _nest(self, name: str, file: str, path: Value, is_optional: bool) -> None:
        if self.depth == STACKS_DEPTH_MAX:
            raise path.refused(f"stacks are nested deeper than {STACKS_DEPTH_MAX} levels")
        document = self.reading.included(file, path.place)
        known = self.resources[name]["Properties"]["Parameters"]
        # The CDK's logical id for a nested stack X is XNestedStackXNestedStackResource and a hash.
        short = re.sub(r"NestedStack\w{0,255}NestedStackResource", "", name)
        deployment = replace(self.deployment, name="", parameters={})
        if deployment.tags and not self.reading.uses(f"the tags for stack {name}", path.place):
            deployment = replace(deployment, tags={})
        nested = self._nested[name] = Stack(document, Place(file), self.reading, deployment, known)
        nested.label, nested.depth = f"{self.label}-{short}", self.depth + 1
        nested.is_optional = is_optional

    def is_made(self, resource: Value) -> bool:
        return not resource["Condition"].is_given or self._condition(resource["Condition"])

    def _function(self, name: str, argument: Value) -> Any:
        match name.removeprefix("Fn::"):
            case "Ref":
                return self._reference(argument.text(), argument.place)
            case "GetAtt":
                parts = argument.items() if isinstance(argument.data, list) else [argument]
                return self._attribute(".".join(each.text() for each in parts), argument.place)
            case "Sub":
                return self._substituted(argument)
            case "FindInMap":
                return self._found_in_map(argument)
            case "ImportValue":
                return self._imported(argument)
            case "GetStackOutput":
                return self._stack_output(argument)
            case "If":
                condition, one, other = _arguments(argument, 3)
                return (one if self._condition(condition) else other).data
            case "Equals" | "Not" | "And" | "Or":
                return "true" if self._holds(name, argument) else "false"
            case "Join":
                separator, values = _arguments(argument, 2)
                texts = [each.text() for each in values.given_items()]
                return self.reading.joined(texts, argument.place, separator.text())
            case "Split":
                separator, text = _arguments(argument, 2)
                return text.text().split(separator.text()) if separator.text() else [text.text()]
            case "Select":
                index, values = _arguments(argument, 2)
                if not 0 <= index.whole_number() < len(values.items()):
                    raise index.refused(f"Fn::Select has no item {index.text()} to select")
                return values.items()[index.whole_number()].data
            case "Length":
                return str(len(argument.items()))
            case "Base64":
                encoded = base64.b64encode(argument.text().encode(errors="replace")).decode()
                return self.reading.joined([encoded], argument.place)
            case "ToJsonString":
                written = json.dumps(argument.json(), separators=(",", ":"))
                return self.reading.joined([written], argument.place)
        raise argument.refused(f"{name} is not resolved here; write the value, or a parameter")

    def _reference(self, name: str, place: Place) -> Any:
        if name == "AWS::NoValue":
            return None
        if (declared := self.root["Parameters"][name]).is_given:
            return self._parameter(name, declared)
        if (given := self._supplied(name)) is not None:
            return given
        if name.startswith("AWS::"):
            return self._pseudo_parameter(name, place)
        resource = name.partition(".")[0]  # SAM has FUNCTION.Alias and FUNCTION.Version.
        kind = self._made_type(resource, place, name)
        if kind in (*TABLES, *FUNCTIONS):
            return self.name_of(resource)
        if kind in LAYERS:
            return self.layer_arn(resource)
        if kind in _QUALIFIED:
            properties = self.resources[resource]["Properties"]
            function = properties["FunctionName"].text().rpartition("function:")[2]
            return f"{self._function_arn(function)}:{properties['Name'].otherwise('1').text()}"
        raise Unresolved(place, f"{name} is an {kind}, which is not made", name, of_resource=True)

    def _pseudo_parameter(self, name: str, place: Place) -> Any:
        if name == "AWS::StackName":
            if not self.deployment.name:
                why = f"{name} is taken to be {self.label}; --parameter {name}=NAME sets it"
                self.reading.note(Place(self.root.place.file), why)
            return self.deployment.name or self.label
        if name == "AWS::StackId":
            # Templates cut suffixes for names out of its UUID, so that is the same in every run.
            stack = self._reference("AWS::StackName", place)
            digest = hashlib.sha256(stack.encode()).hexdigest()
            uuid = "-".join((digest[:8], digest[8:12], digest[12:16], digest[16:20], digest[20:32]))
            owner = ":".join(self._region_and_account())
            return f"arn:aws:cloudformation:{owner}:stack/{stack}/{uuid}"
        constants = {
            "AWS::Region": self.reading.given.region,
            "AWS::AccountId": self.reading.given.account,
            "AWS::Partition": "aws",
            "AWS::URLSuffix": "amazonaws.com",
            "AWS::NotificationARNs": [],
        }
        if name not in constants:
            raise Unresolved(place, f"{name} is not a pseudo parameter of CloudFormation", name)
        return constants[name]

    def _attribute(self, name: str, place: Place) -> Any:
        if (given := self.reading.parameter(name)) is not None:
            return given
        resource, _, attribute = name.partition(".")
        kind = self._made_type(resource, place, name)
        if kind in TABLES and attribute in ("Arn", "StreamArn"):
            arn = table_arn(*self._region_and_account(), self.name_of(resource))
            # A stream's label is the time of its creation, which nobody knows yet.
            return arn if attribute == "Arn" else stream_arn(arn, "latest")
        if kind in FUNCTIONS and attribute == "Arn":
            return self._function_arn(self.name_of(resource))
        if kind in LAYERS and attribute == "LayerVersionArn":
            return self.layer_arn(resource)
        if attribute.startswith("Outputs.") and (nested := self.nested(resource)):
            return nested.root["Outputs"][attribute.removeprefix("Outputs.")]["Value"].text()
        raise Unresolved(place, f"only AWS knows {name} of this {kind}", name, of_resource=True)

    def _made_type(self, resource: str, place: Place, name: str) -> str:
        if resource not in self.resources:
            raise Unresolved(place, f"the template has no parameter or resource {resource}", name)
        if not self.is_made(self.resources[resource]):
            raise Unresolved(place, f"{resource} is not made, since its condition is false", name)
        return self.type_of(resource)

    def _region_and_account(self) -> tuple[str, str]:
        place = self.root.place
        return self._reference("AWS::Region", place), self._reference("AWS::AccountId", place)

    def _function_arn(self, function: str) -> str:
        return f"arn:aws:lambda:{':'.join(self._region_and_account())}:function:{function}"

    def _supplied(self, name: str) -> Any:
        """Return a parameter's supplied value. In a nested stack, the parent's overrides a flag."""
        known, flag = self._known[name], self.reading.parameter(name)
        if (self.depth or flag is None) and known.is_given:
            return known.text()
        return flag

    def _parameter(self, name: str, declared: Value) -> Any:
        kind, text = declared["Type"].otherwise("String").text(), self._supplied(name)
        if text is None:
            if kind.startswith("AWS::SSM::Parameter::Value"):
                raise Unresolved(declared.place, f"{name} is in AWS's Parameter Store", name)
            text = self._default(name, declared)
        is_list = "List" in kind
        values = [each.strip() for each in text.split(",")] if is_list else [text]
        allowed = [_compared(each) for each in declared["AllowedValues"].items()]
        if allowed and any(_compared(Value(it, declared.place)) not in allowed for it in values):
            why = f"the parameter {name} must be one of {', '.join(allowed)}"
            raise Unresolved(declared.place, why, name)
        return values if is_list else text

    def _default(self, name: str, declared: Value) -> str:
        """Return a parameter's default, or samconfig's value if it has none.

        samconfig describes a deployment to AWS, so it does not replace a template's default.
        """
        default, configured = declared["Default"], self.deployment.parameters.get(name)
        if not default.is_given:
            if configured is None:
                raise Unresolved(declared.place, f"the parameter {name} has no default", name)
            self.reading.note(declared.place, f"{name} is read from {configured.place}")
            return configured.text()
        if configured is not None and configured.text() != default.text():
            why = f"{name} has its default, and not the value in {configured.place}"
            self.reading.warn(declared.place, f"{why}; --parameter {name}=VALUE sets it")
        return default.text()

    def _substituted(self, argument: Value) -> str:
        text, own = _arguments(argument, 2) if isinstance(argument.data, list) else (argument, None)

        def value_of(name: str, place: Place) -> str:
            if name.startswith("!"):
                return f"${{{name[1:]}}}"
            name = name.strip()
            if own is not None and own[name].is_given:
                return own[name].text()
            is_attribute = "." in name and not name.endswith((".Alias", ".Version"))
            found = (self._attribute if is_attribute else self._reference)(name, place)
            return Value(found or "", place, name=name).text()

        return self._replaced(_SUBSTITUTED, text.text(), text.place, value_of)

    def _replaced(
        self, pattern: re.Pattern[str], text: str, place: Place, by: Callable[[str, Place], str]
    ) -> str:
        parts = pattern.split(text)
        parts[1::2] = [by(name, place) for name in parts[1::2]]
        return self.reading.joined(parts, place)

    def _dynamic(self, name: str, place: Place) -> str:
        if (given := self.reading.parameter(name)) is None:
            raise Unresolved(place, f"{name} is kept at AWS", name)
        return given

    def _found_in_map(self, argument: Value) -> Any:
        arguments = argument.items()
        default = arguments.pop()["DefaultValue"] if len(arguments) == 4 else None
        if len(arguments) != 3:
            raise argument.refused("Fn::FindInMap takes a list of 3")
        mapping, first, second = (each.text() for each in arguments)
        if default is not None:
            return member_at(self.root["Mappings"], mapping, first, second).otherwise(default).data
        if (found := self.root["Mappings"][mapping][first][second]).is_given:
            return found.data
        name = f"{mapping}.{first}.{second}"
        if (given := self.reading.parameter(name)) is None:
            raise Unresolved(argument.place, f"Mappings has no {name}", name)
        return given

    def _imported(self, argument: Value) -> str:
        name = argument.text()
        if (given := self.reading.parameter(name)) is not None:
            return given
        for stack in self.peers:
            for output in stack.root["Outputs"].members().values():
                if not isinstance(output.written, dict) or "Export" not in output.written:
                    continue
                try:
                    is_it = output["Export"]["Name"].text() == name
                except Unresolved:
                    continue  # The name of another export, which nothing may need.
                if is_it and stack._may_be_made(output):
                    return output["Value"].text()
        raise Unresolved(argument.place, f"none of the templates exports {name}", name)

    def _may_be_made(self, output: Value) -> bool:
        condition = output["Condition"]
        if condition.written is None or not self.reading.uses("the Condition", condition.place):
            return True
        try:
            return self.is_made(output)
        except Unresolved:
            return True

    def _stack_output(self, argument: Value) -> str:
        wanted, output = argument["StackName"].text(), argument["OutputName"].text()
        name = f"{wanted}.{output}"
        if (given := self.reading.parameter(name)) is not None:
            return given
        named = [each for each in self.peers if wanted == (each.deployment.name or each.label)]
        if len(named) > 1:
            region = argument["Region"].otherwise(self.deployment.region).text()
            named = [each for each in named if each.deployment.region == region]
        # A plain template does not say under which name it is deployed.
        unnamed = [it for it in self.peers if not (it.deployment.name or it.depth or it is self)]
        outputs = [(each, each.root["Outputs"][output]) for each in named or unnamed]
        found = [it for stack, it in outputs if it.is_given and stack.is_made(it)]
        if len(found) != 1:
            which = "several templates could be" if found else "none of the templates is"
            why = f"{which} the stack {wanted} with the output {output}"
            raise Unresolved(argument.place, why, name)
        if not named:
            self.reading.note(argument.place, f"{name} is taken to be in {found[0].place}")
        return found[0]["Value"].text()

    def _condition(self, named: Value) -> bool:
        name = named.text()
        if name not in self._conditions:
            condition = self.root["Conditions"][name]
            if condition.written is None:
                check_expanded(self.root["Conditions"])
                raise named.refused(f"Conditions has no {name}")
            with self.reading.step(named.place):
                self._conditions[name] = self._is_true(condition)
        return self._conditions[name]

    def _is_true(self, value: Value) -> bool:
        if isinstance(value.data, dict):
            return self._condition(value["Condition"])
        return value.boolean()

    def _holds(self, name: str, argument: Value) -> bool:
        if name == "Fn::Equals":
            one, other = _arguments(argument, 2)
            return _compared(one) == _compared(other)
        if name == "Fn::Not":
            return not self._is_true(_arguments(argument, 1)[0])
        return (all if name == "Fn::And" else any)(map(self._is_true, argument.items()))


def _arguments(argument: Value, count: int) -> list[Value]:
    if len(argument.items()) != count:
        raise argument.refused(f"{argument.name} takes a list of {count}")
    return argument.items()


def _compared(value: Value) -> str:
    """Return a value as the text that CloudFormation compares, where `True` becomes `true`."""
    text = value.otherwise("").text()
    return text.lower() if text.lower() in ("true", "false") else text
