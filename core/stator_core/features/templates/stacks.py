"""A CloudFormation template's parameters, mappings, conditions and intrinsic functions.

AWS: CloudFormation Template Reference, "Intrinsic function reference", "Pseudo parameters".
"""

from __future__ import annotations

import base64
import json
import re
from collections.abc import Callable, Iterator, Mapping
from functools import cached_property
from typing import Any, Final

from stator_core.features.templates.template import Reading, beside
from stator_core.features.templates.values import Resolve, Unresolved, Value, as_written
from stator_core.located import Place
from stator_core.model.tables.arn import stream_arn, table_arn

TABLES: Final = (
    "AWS::DynamoDB::Table",
    "AWS::DynamoDB::GlobalTable",
    "AWS::Serverless::SimpleTable",
)
FUNCTIONS: Final = ("AWS::Lambda::Function", "AWS::Serverless::Function")
FUNCTION_NAME_CHARACTERS_MAX: Final = 64
STACKS_DEPTH_MAX: Final = 5
_QUALIFIED: Final = ("AWS::Lambda::Alias", "AWS::Lambda::Version")
_NESTED: Final = {
    "AWS::CloudFormation::Stack": "TemplateURL",
    "AWS::Serverless::Application": "Location",
}
_DYNAMIC: Final = re.compile(r"\{\{resolve:([^{}]+)\}\}")
_SUBSTITUTED: Final = re.compile(r"\$\{([^${}]*)\}")


class Stack:
    """`root` is the template, whose values resolve in this stack. Methods raise FileRefused.

    `known` are parameters that the kind of file or a parent stack supplies; a flag goes before
    them. `expand` resolves Serverless' variables, which come before CloudFormation's functions.
    """

    def __init__(
        self,
        document: Any,
        place: Place,
        reading: Reading,
        known: Mapping[str, Value] | None = None,
        expand: Resolve = as_written,
        depth: int = 0,
    ) -> None:
        self.reading = reading
        self.root = Value(document, place, self.resolve)
        self._known, self._expand, self._depth = known or {}, expand, depth
        self._conditions: dict[str, bool] = {}
        self._nested: dict[str, Stack | None] = {}

    def resolve(self, written: Any, place: Place) -> Any:
        with self.reading.step(place):
            data = self._expand(written, place)
            if isinstance(data, str) and _DYNAMIC.search(data):
                return self._replaced(_DYNAMIC, data, place, self._dynamic)
            if not isinstance(data, dict) or len(data) != 1:
                return data
            (name,) = data
            if name != "Ref" and not re.fullmatch(r"Fn::(?!ForEach|Transform).*", name):
                return data
            at = getattr(data, "places", {}).get(name, place)
            return self._function(name, Value(data[name], at, self.resolve, name))

    @cached_property
    def resources(self) -> dict[str, Value]:
        """All of them, whatever their conditions."""
        return self.root["Resources"].members()

    def type_of(self, name: str) -> str:
        if name.startswith("Fn::") or name not in self.resources:
            return ""
        return self.resources[name]["Type"].otherwise("").text()

    def of_type(self, *types: str) -> Iterator[tuple[str, Value]]:
        """The resources whose conditions hold, by their logical ids."""
        for name, resource in self.resources.items():
            if self.type_of(name) in types and self._is_made(resource):
                yield name, resource

    def name_of(self, resource: str) -> str:
        """Of a table or a function. One without a name gets its logical id."""
        properties = self.resources[resource]["Properties"]
        if self.type_of(resource) in TABLES:
            return properties["TableName"].otherwise(resource).text()
        return properties["FunctionName"].otherwise(resource[:FUNCTION_NAME_CHARACTERS_MAX]).text()

    def with_nested(self) -> Iterator[Stack]:
        yield self
        for name, _ in self.of_type(*_NESTED):
            if (nested := self.nested(name)) is not None:
                yield from nested.with_nested()

    def nested(self, name: str) -> Stack | None:
        """The stack of this resource, if it is one and its template is a local file."""
        if name not in self._nested and self.type_of(name) in _NESTED:
            resource = self.resources[name]
            path = resource["Metadata"]["aws:asset:path"]
            path = path.otherwise(resource["Properties"][_NESTED[self.type_of(name)]])
            self._nested[name] = None
            if isinstance(path.written, str) and "://" not in path.written:
                if self._depth == STACKS_DEPTH_MAX:
                    raise path.refused(f"stacks are nested deeper than {STACKS_DEPTH_MAX} levels")
                file = beside(path.place.file, path.text())
                document = self.reading.included(file, path.place)
                known = resource["Properties"]["Parameters"].members()
                self._nested[name] = Stack(
                    document, Place(file), self.reading, known, depth=self._depth + 1
                )
        return self._nested.get(name)

    def _is_made(self, resource: Value) -> bool:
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
        region, account = self.reading.given.region, self.reading.given.account
        pseudo = {"Region": region, "AccountId": account, "Partition": "aws"}
        pseudo["URLSuffix"] = "amazonaws.com"
        if name.startswith("AWS::"):
            if name[5:] not in pseudo:
                raise Unresolved(place, f"{name} is known only when a stack is deployed", name)
            return pseudo[name[5:]]
        resource = name.partition(".")[0]  # SAM has FUNCTION.Alias and FUNCTION.Version.
        kind = self._made_type(resource, place, name)
        if kind in (*TABLES, *FUNCTIONS):
            return self.name_of(resource)
        if kind in _QUALIFIED:
            properties = self.resources[resource]["Properties"]
            function = properties["FunctionName"].text().rpartition("function:")[2]
            return f"{self._function_arn(function)}:{properties['Name'].otherwise('1').text()}"
        raise Unresolved(place, f"{name} is an {kind}, which is not made", name, of_resource=True)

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
        if attribute.startswith("Outputs.") and (nested := self.nested(resource)):
            return nested.root["Outputs"][attribute.removeprefix("Outputs.")]["Value"].text()
        raise Unresolved(place, f"only AWS knows {name} of this {kind}", name, of_resource=True)

    def _made_type(self, resource: str, place: Place, name: str) -> str:
        if resource not in self.resources:
            raise Unresolved(place, f"the template has no parameter or resource {resource}", name)
        if not self._is_made(self.resources[resource]):
            raise Unresolved(place, f"{resource} is not made, since its condition is false", name)
        return self.type_of(resource)

    def _region_and_account(self) -> tuple[str, str]:
        place = self.root.place
        return self._reference("AWS::Region", place), self._reference("AWS::AccountId", place)

    def _function_arn(self, function: str) -> str:
        return f"arn:aws:lambda:{':'.join(self._region_and_account())}:function:{function}"

    def _supplied(self, name: str) -> Any:
        """A nested stack's parameters are its parent's to give, whatever a flag says."""
        known, flag = self._known.get(name), self.reading.parameter(name)
        if known is not None and (self._depth or flag is None) and known.is_given:
            return known.text()
        return flag

    def _parameter(self, name: str, declared: Value) -> Any:
        kind, text = declared["Type"].otherwise("String").text(), self._supplied(name)
        if text is None:
            if kind.startswith("AWS::SSM::Parameter::Value"):
                raise Unresolved(declared.place, f"{name} is in AWS's Parameter Store", name)
            if not declared["Default"].is_given:
                raise Unresolved(declared.place, f"the parameter {name} has no default", name)
            text = declared["Default"].text()
        is_list = "List" in kind
        values = [each.strip() for each in text.split(",")] if is_list else [text]
        allowed = [_compared(each) for each in declared["AllowedValues"].items()]
        if allowed and any(_compared(Value(it, declared.place)) not in allowed for it in values):
            why = f"the parameter {name} must be one of {', '.join(allowed)}"
            raise Unresolved(declared.place, why, name)
        return values if is_list else text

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
        found = self.root["Mappings"][mapping][first][second]
        if found.is_given or default is not None:
            return found.otherwise(default or "").data
        name = f"{mapping}.{first}.{second}"
        if (given := self.reading.parameter(name)) is None:
            raise Unresolved(argument.place, f"Mappings has no {name}", name)
        return given

    def _imported(self, argument: Value) -> str:
        name = argument.text()
        if (given := self.reading.parameter(name)) is not None:
            return given
        for exported, value in self.reading.exports:
            try:
                is_it = exported.text() == name
            except Unresolved:
                continue  # The name of another export, which nothing may need.
            if is_it:
                return value.text()
        raise Unresolved(argument.place, f"none of the templates exports {name}", name)

    def _condition(self, named: Value) -> bool:
        name = named.text()
        if name not in self._conditions:
            condition = self.root["Conditions"][name]
            if condition.written is None:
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
    """CloudFormation compares texts, and makes `true` of YAML's `True`."""
    text = value.otherwise("").text()
    return text.lower() if text.lower() in ("true", "false") else text
