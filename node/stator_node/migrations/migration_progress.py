"""Converts the progress that `stator migrate` of 0.2.0 has stored in its target."""

from __future__ import annotations

from dataclasses import astuple, replace

from stator_core.features.migration.lineage import ENDED_MAX
from stator_core.features.migration.shards import Shard
from stator_core.json_types import Json


def from_version_1(stored: Json) -> Json:
    """Keep the shards whose turn it is, and the names of the ended ones.

    Version 1 has every shard that was listed, with its parent, in the order in which they were
    found.
    """
    listed = {name: dict(members) for name, members in stored["shards"].items()}
    parents = {name: members.pop("parent") for name, members in listed.items()}
    known = {name: Shard(**members) for name, members in listed.items()}
    with_children = set(parents.values())
    current, ended = {}, []
    for name, shard in known.items():
        parent = known.get(parents[name])
        if shard.has_ended and name in with_children:
            ended.append(name)
        elif parent is None:
            current[name] = shard
        elif parent.has_ended:
            until = max(shard.read_until, parent.read_until)
            is_skipping = shard.is_skipping and parent.is_skipping
            current[name] = replace(shard, read_until=until, is_skipping=is_skipping)
    rows = {name: astuple(shard) for name, shard in current.items()}
    return stored | {"shards": rows, "ended": ended[-ENDED_MAX:], "last_comparison": None}
