"""How a decoder reads a stored record whose version is not the one that it writes.

A decoder knows one version. What cannot be rewritten in place, such as replicated bytes, the
archive and tokens, passes through a converter: a pure function from that JSON to the decoder's. The
converters are in `stator_node/migrations/`, and a process installs them before it reads anything.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping

from stator_core.json_types import Json

type Converter = Callable[[Json], Json]  # It must not change its argument.
type Converters = Mapping[tuple[str, int], Converter]  # by the record's kind and version

_loaders: list[Callable[[], Converters]] = []


class UnknownVersion(ValueError):
    """A record has a version that this process cannot read."""


def install(load: Callable[[], Converters]) -> None:
    """Replace the converters. `load` is called only when one is needed, so a start imports none."""
    _loaders[:] = [load]


def converted(kind: str, stored: Json, version: object, wanted: int) -> Json:
    """Return a record of `version` as one of the version `wanted`. Raises UnknownVersion."""
    if version == wanted:
        return stored
    if not isinstance(version, int):
        raise UnknownVersion(f"the {kind} has no version: {version!r}")
    found = f"the {kind} has version {version}, and this code reads {wanted}"
    if version > wanted:
        raise UnknownVersion(f"{found}: use the newer release of Stator that wrote it")
    for load in _loaders:
        if convert := load().get((kind, version)):
            return convert(stored)
    raise UnknownVersion(f"{found}: it has no converter for that")
