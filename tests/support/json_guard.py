"""Fails every test in which orjson gets a dataclass of a module that the compiled build compiles.

orjson releases a field before it reads it. A compiled class makes the object of an int or a float
only when it is asked, so orjson would read freed memory, and usually find the right number.
"""

import dataclasses
import functools
from pathlib import Path

import orjson
from compiling import sources

SCALARS = frozenset({str, int, float, bool, type(None)})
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


@functools.cache
def _written_fields(kind):
    """The fields that orjson writes, if it is a dataclass."""
    if not dataclasses.is_dataclass(kind):
        return ()
    if kind.__module__ in _compiled():
        raise CompiledDataclass(f"{kind.__name__}: see docs/design/compiled.md")
    return [each.name for each in dataclasses.fields(kind) if not each.name.startswith("_")]


def _look_at(whole):
    """Without recursion, because tests also give orjson what is nested too deeply for it."""
    seen, left = set(), [whole]
    while left:
        if type(value := left.pop()) in SCALARS or id(value) in seen:
            continue
        seen.add(id(value))
        if isinstance(value, dict):
            left += value.values()
        elif isinstance(value, (list, tuple)):
            left += value
        else:
            left += [getattr(value, name) for name in _written_fields(type(value))]
