"""Reads the stack name and the parameters that `sam deploy` would take from `samconfig.toml`.

AWS: SAM Developer Guide, "AWS SAM CLI configuration file".

They come from its `default` environment. The file describes a deployment to AWS, so it replaces no
default of a parameter, and a warning says where the two differ.
"""

from __future__ import annotations

import json
import os
import re
import tomllib
from collections.abc import Collection
from typing import Final

from stator_core.features.templates.template import Deployment, beside
from stator_core.features.templates.values import Value
from stator_core.located import FileRefused, Place
from stator_node.documents import documents
from stator_node.features.templates.texts import read_text

_FILES: Final = ("samconfig.toml", "samconfig.yaml", "samconfig.yml")  # by precedence
_OVERRIDE: Final = re.compile(
    r"""(?<!\S)(?:ParameterKey=)?"?(\w+)"?(?:,ParameterValue)?="""
    r"""(?:"((?:\\.|[^"\\])*)"|'([^']*)'|((?:\\ |\S)*))"""
)


def deployment_of(template: str, templates: Collection[str]) -> Deployment:
    """Return what samconfig says about a template. Raises FileRefused.

    `templates` are all that the user has given.
    """
    if (file := _config_of(template)) is None:
        return Deployment()
    environment = _document(file)["default"]
    deploy, shared = environment["deploy"]["parameters"], environment["global"]["parameters"]
    settings = Value(shared.members() | deploy.members(), Place(file))
    # The file describes one stack, so only one of several templates beside it can be meant.
    if sum(_config_of(each) == file for each in templates) > 1:
        meant = settings["template_file"].otherwise(settings["template"]).otherwise("template")
        if _stem(meant.text()) != _stem(template):
            return Deployment()
    name = settings["stack_name"].otherwise("").text()
    return Deployment(name=name, parameters=_overrides(settings["parameter_overrides"]))


def _stem(file: str) -> str:
    return os.path.splitext(os.path.basename(file))[0]


def _config_of(template: str) -> str | None:
    is_built = os.path.dirname(os.path.abspath(template)).endswith("/.aws-sam/build")
    files = (beside(template, "../../" * is_built + each) for each in _FILES)
    return next(filter(os.path.isfile, files), None)


def _document(file: str) -> Value:
    text = read_text(file)
    if file.endswith(".toml"):
        try:
            as_json = json.dumps(tomllib.loads(text), default=str)
        except (ValueError, RecursionError) as error:
            raise FileRefused(Place(file), f"is not TOML: {error}") from None
        return Value(json.loads(as_json, parse_int=str, parse_float=str), Place(file))
    return Value(next(iter(documents(text.encode(), file)), None), Place(file))


def _overrides(value: Value) -> dict[str, Value]:
    """Parse parameter overrides: a text of `Name=value` pairs, a mapping, or a list of either."""
    if isinstance(value.data, list):
        return {name: it for each in value.items() for name, it in _overrides(each).items()}
    if not isinstance(value.data, str):
        return {name: Value(_text(it), it.place) for name, it in value.members().items()}
    return {
        name: Value(re.sub(r'\\([" ])', r"\1", "".join(texts)), value.place)
        for name, *texts in _OVERRIDE.findall(value.text())
    }


def _text(value: Value) -> str:
    return json.dumps(value.data) if isinstance(value.data, bool) else ",".join(value.texts())
