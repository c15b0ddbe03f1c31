"""The supervisor's durable record, under one key of its control store.

Invariant: new partition ids are committed here before any node hears of them.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

import orjson

from stator_core.engine.partitions import descriptor as partition_descriptor
from stator_core.engine.partitions.descriptor import PartitionDescriptor
from stator_core.format_level import OLDEST
from stator_core.model.formats import log_format
from stator_core.model.tables.gone import GoneIdentifiers
from stator_node.interfaces import ItemStore, Operation

RECORD_KEY = b"supervisor"
FIRST_PARTITION_ID = 1


@dataclass(slots=True)
class SupervisorRecord:
    """What a supervisor must not forget.

    - `next_partition_id`: an id that no partition has or had.
    - `recorded`: by id, the partitions whose creation was begun. Those of client tokens stay.
    - `replaced`: nodes that were given up, by a person or because another has taken their place.
    - `members`: by node, its `host`, `port`, `zone` and `pod`, so that an absent one is waited for.
    - `gone`: the tables and indexes whose replicas are destroyed whenever they appear.
    - `lacking_since`: see `lacking_copies.py`.
    - `format_level`: see `cluster_level.py`.
    """

    next_partition_id: int = FIRST_PARTITION_ID
    recorded: dict[int, PartitionDescriptor] = field(default_factory=dict)
    draining: set[str] = field(default_factory=set)
    replaced: set[str] = field(default_factory=set)
    members: dict[str, dict[str, Any]] = field(default_factory=dict)
    lacking_since: float | None = None
    gone: GoneIdentifiers = field(default_factory=GoneIdentifiers)
    format_level: int = OLDEST

    def operation(self) -> Operation:
        """Return the write that stores the record."""
        content = orjson.dumps(
            {
                "next_partition_id": self.next_partition_id,
                "recorded": [partition_descriptor.to_json(each) for each in self.recorded.values()],
                "draining": sorted(self.draining),
                "replaced": sorted(self.replaced),
                "members": self.members,
                **({} if self.lacking_since is None else {"lacking_since": self.lacking_since}),
                **({"gone": self.gone.ranges} if self.gone.ranges else {}),
                "format_level": self.format_level,
            }
        )
        return "meta", RECORD_KEY, log_format.with_checksum(RECORD_KEY, content)

    def write(self, store: ItemStore) -> None:
        store.write([self.operation()], sync=True)


def read(store: ItemStore) -> SupervisorRecord | None:
    """Return the stored record, or None. Raises log_format.LogDamaged."""
    stored = store.get_from("meta", RECORD_KEY)
    if stored is None:
        return None
    members = orjson.loads(log_format.without_checksum(RECORD_KEY, stored))
    descriptors = [partition_descriptor.from_json(each) for each in members["recorded"]]
    return SupervisorRecord(
        members["next_partition_id"],
        {each.partition_id: each for each in descriptors},
        set(members["draining"]),
        set(members["replaced"]),
        members.get("members", {}),
        members.get("lacking_since"),
        GoneIdentifiers(tuple((start, end) for start, end in members.get("gone", ()))),
        members.get("format_level", OLDEST),
    )
