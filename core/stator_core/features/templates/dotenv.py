"""The `.env` files of a Serverless service: which of them are read, and what they define.

Version 3 of the Framework needs `useDotenv: true`, reads `.env.STAGE` or else `.env`, and expands
`$NAME`. Version 4 reads both files unless `useDotenv` is false. The syntax is that of the npm
packages `dotenv` and `dotenv-expand`. No message quotes a value, because these files hold secrets.

Version 4 also reads any paths in `useDotenv`, and a value is expanded only if it has a `${`. A
service without `frameworkVersion` needs `useDotenv`, and then reads the files of version 4.
serverless-dotenv-plugin gives its variables to functions. It also supplies `${env:NAME}`, unless
`useDotenv` is true or the version is 3 or later.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from contextlib import suppress
from typing import Final, NamedTuple

from stator_core.features.templates.template import FileMissing, Reading, beside
from stator_core.features.templates.values import Value
from stator_core.located import FileRefused, Place

_PLUGIN: Final = "serverless-dotenv-plugin"
_NAME: Final = re.compile(r"\s*(?:export\s+)?([A-Za-z0-9_.-]+)(?:\s*=|:\s)\s*")
_QUOTED: Final = re.compile(r"""(["'`])((?:\\\1|(?!\1)[\s\S])*)\1[^\S\n]*(?:#.*)?$""", re.M)
_REFERENCE: Final = re.compile(r"\\\$|\$(\w+)|\$\{(\w+)(?::-((?:[^{}]|\{[^{}]*\})*))?\}", re.ASCII)


class Definition(NamedTuple):
    text: str
    place: Place


Definitions = dict[str, Definition]


class Dotenv:
    """The environment of one service. A file is read when a variable is first looked up."""

    def __init__(self, service: Value, stage: Callable[[], str], reading: Reading) -> None:
        self._service, self._stage, self._reading = service, stage, reading
        self._files: dict[str, Definitions | None] = {}
        self._values: dict[str, str | None] = {}
        self._is_finding_stage = False

    def get(self, name: str, place: Place) -> str | None:
        """Return the value of `${env:name}`. The process's environment overrides the files."""
        if name in self._reading.given.environment:
            return self._reading.given.environment[name]
        if name not in self._values:
            stage = self._known_stage()
            if name not in self._values:  # Finding the stage may have looked it up.
                self._values[name] = None  # `useDotenv` itself may refer to this variable.
                with self._reading.tolerating(f"{name} is not read from a file", has_values=True):
                    self._values[name] = self._look_up(name, stage, place)
        return self._values[name]

    def of_functions(self) -> dict[str, str]:
        """Return the variables that serverless-dotenv-plugin gives to every function."""
        if not (defined := self._merged(self._plugin_paths())):
            return {}
        settings = self._service["custom"]["dotenv"]
        if isinstance(settings["include"].data, list):
            names = defined.keys() & set(settings["include"].texts())
        else:
            names = defined.keys() - set(settings["exclude"].texts())
        names = {name for name in sorted(names) if self._reading.uses(name, defined[name].place)}
        if settings["variableExpansion"].otherwise("true").boolean():
            return {name: self._expanded(name, defined) for name in sorted(names)}
        return {name: defined[name].text for name in sorted(names)}

    def _known_stage(self) -> str | None:
        """Return None while the stage itself asks for a variable: only `.env` can define that."""
        if self._is_finding_stage:
            return None
        self._is_finding_stage = True
        try:
            return self._stage()
        finally:
            self._is_finding_stage = False

    def _look_up(self, name: str, stage: str | None, place: Place) -> str | None:
        usual = [f".env.{stage}", ".env"] if stage else [".env"]
        written = re.search("[0-9]{1,3}", str(self._service["frameworkVersion"].written))
        version = int(written[0]) if written else None
        paths, why_not = self._paths(usual, version)
        if name in (defined := self._merged(paths)):
            if not self._reading.uses(name, defined[name].place):
                return None
            self._reading.note(place, f"${{env:{name}}} is read from {defined[name].place}")
            # Version 4's loader expands nothing, but its manual promises to. `${` shows the intent.
            is_literal = (version or 0) >= 4 and "${" not in defined[name].text
            return defined[name].text if is_literal else self._expanded(name, defined)
        if unread := self._merged(usual).get(name):
            self._reading.warn(place, f"{name} in {unread.place} is not used, because {why_not}")
        return None

    def _paths(self, usual: list[str], version: int | None) -> tuple[list[str], str]:
        """Return the files by precedence, and the reason why any of `usual` is not among them."""
        setting = self._service["useDotenv"].otherwise(str((version or 0) >= 4))
        word = str(setting.data).lower()
        if word in ("false", "no"):
            # Before version 3, the plugin supplied the variables of the service too.
            paths = self._plugin_paths() if (version or 0) < 3 else []
            return paths, "the service lacks useDotenv: true"
        if version is not None and version < 4:
            found = [each for each in usual if self._file(each) is not None]
            return found[:1], f"Serverless {version} reads only {usual[0]} if that exists"
        paths = list(usual)
        for path in () if word in ("true", "yes") else setting.texts():  # a file or a directory
            paths += [path, *(f"{path}/{each}" for each in usual)]
        return paths, ""

    def _plugin_paths(self) -> list[str]:
        if not has_plugin(self._service, _PLUGIN):
            return []
        settings, reading = self._service["custom"]["dotenv"], self._reading
        if settings["dotenvParser"].is_given:
            reading.warn(settings["dotenvParser"].place, "dotenvParser is code, which is not run")
        if settings["path"].is_given:
            return settings["path"].texts()
        name = reading.given.environment.get("NODE_ENV") or reading.parameter("env")
        name = name or reading.parameter("stage") or "development"
        files = [f".env.{name}.local", f".env.{name}", *[".env.local"] * (name != "test"), ".env"]
        return [settings["basePath"].otherwise("").text() + each for each in files]

    def _merged(self, paths: list[str]) -> Definitions:
        merged: Definitions = {}
        for path in reversed(paths):
            merged |= self._file(path) or {}
        return merged

    def _file(self, path: str) -> Definitions | None:
        file = beside(self._service.place.file, path)
        if file not in self._files:
            self._files[file] = None
            tolerating = self._reading.tolerating("its variables are not used", has_values=True)
            with tolerating, suppress(FileMissing):
                self._files[file] = self._parsed(self._reading.given.read_text(file), file)
        return self._files[file]

    def _parsed(self, text: str, file: str) -> Definitions:
        defined: Definitions = {}
        text, position, number, skipped = text + "\n", 0, 1, []
        while (end := text.find("\n", position)) >= 0:
            if name := _NAME.match(text, position, end):
                value = text[name.end() : end].partition("#")[0].strip()
                if quoted := _QUOTED.match(text, name.end()):  # It may span several lines.
                    value, end = f"{quoted[1]}{quoted[2]}{quoted[1]}", quoted.end()
                defined[name[1]] = Definition(_unquoted(value), Place(file, number))
            elif text[position:end].partition("#")[0].strip():
                skipped.append(number)
            number += text.count("\n", position, end + 1)
            position = end + 1
        if skipped:
            others = f", like {len(skipped) - 1} later ones" if skipped[1:] else ""
            why = f"this line is not NAME=VALUE, so it is skipped{others}"
            self._reading.warn(Place(file, skipped[0]), why)
        return defined

    def _expanded(self, name: str, defined: Definitions, outer: tuple[str, ...] = ()) -> str:
        """Return a variable with its references replaced. `outer` are those that refer to it."""
        environment = self._reading.given.environment
        if name in environment or name in outer or name not in defined:
            return environment.get(name, "")
        place = defined[name].place

        def replaced(text: str) -> str:
            parts, position = [], 0
            for found in _REFERENCE.finditer(text):
                value = "$"
                if other := found[1] or found[2]:
                    value = self._expanded(other, defined, (*outer, name))
                    if found[3] is None and other not in defined and other not in environment:
                        why = f"{name} refers to a variable that is not set, so that part is empty"
                        self._reading.warn(place, f"{why}; write \\$ for a dollar sign")
                parts += [text[position : found.start()], value or replaced(found[3] or "")]
                position = found.end()
            return self._reading.joined([*parts, text[position:]], place)

        with self._reading.step(place):
            return replaced(defined[name].text)


def has_plugin(service: Value, name: str) -> bool:
    with suppress(FileRefused):  # The list may come from a program, which is not run.
        plugins = service["plugins"]
        listed = plugins["modules"] if isinstance(plugins.data, dict) else plugins
        return any(each.written == name for each in listed.items())
    return False


def _unquoted(value: str) -> str:
    if value.startswith('"'):
        value = value.replace("\\n", "\n").replace("\\r", "\r")
    is_quoted = len(value) > 1 and value[0] in "\"'`" and value[-1] == value[0]
    return value[1:-1] if is_quoted else value
