"""Fails every test in which orjson gets a dataclass of a module that the compiled build compiles.

orjson releases a field before it reads it. A compiled class makes the object of an int or a float
only when it is asked, so orjson would read freed memory, and usually find the right number.
"""

import dataclasses
import functools
from pathlib import Path

import orjson
from compiling import sources

honest = orjson.dumps


class CompiledDataclass(BaseException):
    """It is no Exception, so that the product does not handle it."""


@functools.cache
def _compiled():
    names = sources.compiled(Path(__file__).resolve().parents[2])
    return {name.removesuffix(".py").replace("/", ".") for name in names}


def dumps(value, /, default=None, option=None):
    try:
        return honest(value, None, (option or 0) | orjson.OPT_PASSTHROUGH_DATACLASS)
    except TypeError:
        _look_at(value)
    return honest(value, default, option)


def _look_at(whole):
    """Without recursion, because tests also give orjson what is nested too deeply for it."""
    seen, left = set(), [whole]
    while left:
        if id(value := left.pop()) in seen:
            continue
        seen.add(id(value))
        if dataclasses.is_dataclass(value):
            if type(value).__module__ in _compiled():
                raise CompiledDataclass(f"{type(value).__name__}: see docs/design/compiled.md")
            names = (each.name for each in dataclasses.fields(value))
            left += (getattr(value, name) for name in names if not name.startswith("_"))
        elif isinstance(value, dict):
            left += value.values()
        elif isinstance(value, list | tuple):
            left += value
