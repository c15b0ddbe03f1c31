"""The type of a command of `stator`. A feature declares its commands beside their arguments."""

from __future__ import annotations

import argparse
from collections.abc import Callable, Iterable
from dataclasses import fields
from importlib import import_module
from typing import Any, NamedTuple


class Command(NamedTuple):
    """One word behind `stator`. `run` takes what `settings` makes, and returns the exit code."""

    purpose: str
    add_arguments: Callable[[argparse.ArgumentParser], None]
    settings: Callable[[argparse.ArgumentParser, argparse.Namespace], object]
    run: Callable[[Any], int]


def run_of(module: str) -> Callable[[Any], int]:
    """That module's `run`. It is imported at the call, so no command loads the code of another."""
    return lambda settings: int(import_module(module).run(settings))


def settings_from[T](
    kind: type[T], parsed: argparse.Namespace, read: Iterable[str] = (), **made: Any
) -> T:
    """Each member of the dataclass has the flag of its name, unless it is among `made`.

    `read` names the flags that the caller has used itself. Any other flag without a member raises
    TypeError, because the command would accept it and then ignore it.
    """
    names = {each.name for each in fields(kind)}  # type: ignore[arg-type]
    if ignored := vars(parsed).keys() - {"command", *names, *read}:
        raise TypeError(f"{kind.__name__} has no member for {', '.join(sorted(ignored))}")
    return kind(**{name: value for name, value in vars(parsed).items() if name in names} | made)


def unchecked[T](kind: type[T]) -> Callable[[argparse.ArgumentParser, argparse.Namespace], T]:
    """`Command.settings` for a command whose arguments all go together."""
    return lambda _, parsed: settings_from(kind, parsed)
