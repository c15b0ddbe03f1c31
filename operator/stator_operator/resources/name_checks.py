"""Names in a stored object that its schema would refuse today.

In: an object. Out: what to change. The API server does not check a stored value again
for as long as nobody changes it; `kubernetes/status_writing.py` tells of it.
"""

from __future__ import annotations

import functools
import json
import re
from collections.abc import Iterator
from typing import Any

from stator_operator.resources.custom_resources import RESOURCES


def invalid_names(body: dict[str, Any]) -> list[str]:
    """Return a sentence for each name in the object that its schema would refuse."""
    return list(_invalid("spec", body.get("spec"), _spec_schema(body["kind"])))


@functools.cache
def _spec_schema(kind: str) -> dict[str, Any]:
    return next((each.spec.openapi() for each in RESOURCES if each.kind == kind), {})


def _invalid(path: str, value: Any, schema: dict[str, Any]) -> Iterator[str]:
    if isinstance(value, str):
        if "pattern" in schema and not re.fullmatch(schema["pattern"], value, re.ASCII):
            yield f"{path} is {json.dumps(value)}: change it to match {schema['pattern']}"
    elif isinstance(value, list) and "items" in schema:
        for place, each in enumerate(value):
            yield from _invalid(f"{path}[{place}]", each, schema["items"])
    elif isinstance(value, dict):
        for name, member in schema.get("properties", {}).items():
            yield from _invalid(f"{path}.{name}", value.get(name), member)
