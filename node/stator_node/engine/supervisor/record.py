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
from stator_node.interfaces import ItemStore, Operation

RECORD_KEY = b"supervisor"
FIRST_PARTITION_ID = 1


@dataclass(slots=True)
class SupervisorRecord:
    """What a supervisor must not forget.

    - `next_partition_id`: an id that no partition has or had.
    - `recorded`: by id, the partitions whose creation was begun.
    - `replaced`: nodes that were given up, by a person or because their directory was found empty.
    - `members`: by node, its `host`, `port`, `zone` and `pod`, so that an absent one is waited for.
    - `leaving`: deleted tables whose partitions may be destroyed.
    - `deleted`: the TableId by identifier of tables and indexes that were deleted, of which an
      absent or slow node may still have replicas.
    - `lacking_since`: see `lacking_copies.py`.
    - `format_level`: see `cluster_level.py`.
    """

    next_partition_id: int = FIRST_PARTITION_ID
    recorded: dict[int, PartitionDescriptor] = field(default_factory=dict)
    draining: set[str] = field(default_factory=set)
    replaced: set[str] = field(default_factory=set)
    members: dict[str, dict[str, Any]] = field(default_factory=dict)
    leaving: set[int] = field(default_factory=set)
    lacking_since: float | None = None
    deleted: dict[int, str] = field(default_factory=dict)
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
                **({"leaving": sorted(self.leaving)} if self.leaving else {}),
                **({} if self.lacking_since is None else {"lacking_since": self.lacking_since}),
                **({"deleted": sorted(self.deleted.items())} if self.deleted else {}),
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
        set(members.get("leaving", ())),
        members.get("lacking_since"),
        dict(members.get("deleted", ())),
        members.get("format_level", OLDEST),
    )
