"""The templates, with the words for sizes, counts and times. All that they print is escaped."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import Any

import jinja2
import orjson

from stator_node.features.console.web.visit import url


def environment() -> jinja2.Environment:
    made = jinja2.Environment(
        loader=jinja2.PackageLoader("stator_node.features.console"),
        autoescape=True,
        undefined=jinja2.ChainableUndefined,  # The API leaves out what a table does not have.
        trim_blocks=True,
        lstrip_blocks=True,
        auto_reload=False,
    )
    made.globals["url"] = url
    made.filters |= {"size": size, "number": number, "moment": moment, "indented": indented}
    return made


def size(count: float) -> str:
    for unit in ("bytes", "KB", "MB", "GB"):
        if count < 1024:
            return f"{count:,.{0 if unit == 'bytes' else 1}f} {unit}"
        count /= 1024
    return f"{count:,.1f} TB"


def number(value: float) -> str:
    return f"{value:,.2f}".rstrip("0").removesuffix(".")


def moment(seconds: float) -> str:
    return f"{datetime.fromtimestamp(seconds, UTC):%Y-%m-%d %H:%M:%S} UTC"


def indented(value: Any) -> str:
    return orjson.dumps(value, option=orjson.OPT_INDENT_2).decode()
