"""The variables of a `serverless.yml`: `${source(argument):address, fallback}`, also nested.

Serverless Framework's documentation, "Variables". What is no variable stays as it is, such as the
`${AWS::Region}` and `${Table.Arn}` of `Fn::Sub`.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, Final

from stator_core.features.templates.dotenv import Dotenv
from stator_core.features.templates.template import FileMissing, Reading, beside
from stator_core.features.templates.values import Unresolved, Value
from stator_core.located import FileRefused, Place, Unquoted

_BEGINNING: Final = re.compile(r"(?<!\\)\$\{(?=\s*[a-z][\w.-]*(?:\(|:(?!:)))")
_SOURCE: Final = re.compile(r"([a-zA-Z][\w.-]*)(?:\((.*)\))?(?::(.*))?", re.DOTALL)
_LITERAL: Final = re.compile(r"-?[0-9.]+|true|false")
_CLOSING: Final = {"{": "}", "(": ")", "'": "'", '"': '"'}


class _Unreachable(Unresolved):
    """The Framework might find this value, at AWS or by running code, and not use the fallback."""


class Variables:
    """Expands the variables of the service `root`. Its methods raise FileRefused."""

    def __init__(self, document: Any, place: Place, reading: Reading) -> None:
        self._reading = reading
        self.root = Value(document, place, self.expand)
        self.dotenv = Dotenv(self.root, self.stage, reading)

    def stage(self) -> str:
        given = self._reading.parameter("stage")
        return given or self.root["provider"]["stage"].otherwise("dev").text()

    def region(self) -> str:
        given = self._reading.parameter("region")
        return given or self.root["provider"]["region"].otherwise(self._reading.given.region).text()

    def expand(self, written: Any, place: Place) -> Any:
        """Expand a text's variables.

        A text that is only one variable may become a list or mapping.
        """
        if not isinstance(written, str) or not _BEGINNING.search(written):
            return written
        parts, position = [], 0
        with self._reading.step(place):
            while found := _BEGINNING.search(written, position):
                end = next(_outside(written, found.end(), "}"), None)
                if end is None:
                    raise FileRefused(place, "a variable lacks its closing }")
                inside = written[found.end() : end]
                value = self._variable(inside, place)
                if (found.start(), end + 1) == (0, len(written)):
                    return value
                text = Value(value, place, name=f"${{{inside}}}").text()
                parts += [written[position : found.start()], text]
                position = end + 1
        return self._reading.joined([*parts, written[position:]], place)

    def _variable(self, inside: str, place: Place) -> Any:
        """Return the value of the first of a variable's alternatives that has one.

        A value that exists and cannot be resolved is refused: a fallback would name another table.
        """
        commas = list(_outside(inside, 0, ","))
        missing: list[FileRefused] = []
        for begin, end in zip([-1, *commas], [*commas, len(inside)], strict=True):
            if missing and isinstance(missing[-1], _Unreachable):
                self._reading.template.notes.append(f"{missing[-1]}, or its fallback is used")
            text = inside[begin + 1 : end].strip()
            if text == "null":
                return None
            if _LITERAL.fullmatch(text):
                return Unquoted(text)
            if len(text) > 1 and text[0] == text[-1] and text[0] in "'\"":
                return self.expand(text[1:-1], place)
            value = self.expand(text, place) if text.startswith("${") else self._source(text, place)
            if not isinstance(value, FileRefused):
                return value
            missing.append(value)
        raise missing[0]

    def _source(self, written: str, place: Place) -> Any:
        """Return a source's value, or else the refusal that applies unless there is a fallback."""
        text = Value(self.expand(written, place), place, name=written).text()
        if not (found := _SOURCE.fullmatch(text)):
            raise FileRefused(place, f"${{{written}}} is no variable")
        source, argument, address = found[1], (found[2] or "").strip(), (found[3] or "").strip()
        name = address if source in ("opt", "env", "param") else text
        value = self._reading.parameter(name)
        if value is None:
            value = self._value(source, argument.strip("'\""), address, place)
        if value is None and source == "file" and not _is_data(argument.strip("'\"")):
            why = "is code, which is not run (`serverless print` writes the service without it)"
            return _Unreachable(place, f"${{{text}}} {why}", name)
        if value is None:
            how = f", and the environment has no {address}" if source == "env" else ""
            kind = Unresolved if source in ("opt", "env", "param", "self", "file") else _Unreachable
            return kind(place, f"${{{text}}} has no value{how}", name)
        return value

    def _value(self, source: str, argument: str, address: str, place: Place) -> Any:
        match source, address:
            case "self", "provider.stage" if self.root["provider"]["stage"].written is None:
                return self.stage()
            case "self", "provider.region" if self.root["provider"]["region"].written is None:
                return self.region()
            case "self", "service" | "service.name":
                service = self.root["service"]
                return (service["name"] if isinstance(service.data, dict) else service).data
            case "self", _:
                return _at(self.root, address)
            case "env", _:
                return self.dotenv.get(address, place)
            case "sls", "stage":
                return self.stage()
            case "aws", "region":
                return self.region()
            case "aws", "accountId":
                return self._reading.given.account
            case "param", _:
                return self._of_stage(address)
            case "file", _:
                return self._of_file(argument, address, place)
            case "strToBool", _:
                word = {"0": "false", "1": "true"}.get(argument, argument)
                return Unquoted(str(Value(word, place, name="strToBool").boolean()).lower())
        return None

    def _of_stage(self, name: str) -> Any:
        for stage in (self.stage(), "default"):
            for parameters in (self.root["stages"][stage]["params"], self.root["params"][stage]):
                if parameters[name].is_given:
                    return parameters[name].data
        return None

    def _of_file(self, path: str, address: str, place: Place) -> Any:
        """Return a value from a file.

        Paths start at the service's directory, even in included files.
        """
        if not _is_data(path):
            return None
        file = beside(self.root.place.file, path)
        try:
            document = self._reading.included(file, place)
        except FileMissing as missing:
            return missing
        return _at(Value(document, Place(file), self.expand), address)


def _is_data(path: str) -> bool:
    return path.lower().endswith((".yml", ".yaml", ".json"))


def _at(value: Value, address: str) -> Any:
    for key in filter(None, address.split(".")):
        if isinstance(value.data, list) and key.isdecimal() and len(key) < 9:
            value = next(iter(value.items()[int(key) :]), Value(None, value.place))
        elif isinstance(value.data, dict):
            value = value[key]
        else:
            return None
    return value.data


def _outside(text: str, begin: int, wanted: str) -> Iterator[int]:
    """Yield each position of `wanted` outside of quotes, parentheses and other variables."""
    awaited: list[str] = []
    for position in range(begin, len(text)):
        character = text[position]
        if awaited and character == awaited[-1]:
            awaited.pop()
        elif awaited and awaited[-1] in "'\"":
            continue
        elif character in _CLOSING:
            awaited.append(_CLOSING[character])
        elif character == wanted and not awaited:
            yield position
