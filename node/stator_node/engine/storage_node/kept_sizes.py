"""Stores what is known of each replica's size, so that a restart need not count it again.

    sizes/PARTITION   a record of `storage/records.py`, version 1: the members of `_record`

A record has numbers, hashes and the names of local indexes, and no item's key. It is not synced,
because a lost one is just counted again. Invariant: a record is valid only for the replica and
range that it was written for. So a split, merge or removal outdates it.
"""

from __future__ import annotations

import logging
from collections.abc import Container, Mapping
from typing import Final, NamedTuple

from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.storage.records import Record, Records
from stator_node.engine.tables.range_count import RangeSize, Walk
from stator_node.interfaces import ItemStore, StorageFailed

logger = logging.getLogger(__name__)

KIND: Final = "sizes"
VERSION: Final = 1


class Sizes(NamedTuple):
    """What the last scan found at an index of the log, and the estimates from later samples."""

    walked_index: int
    found: RangeSize
    estimate: RangeSize | None
    size_bytes: int
    byte_median: int | None
    figures: RangeSize
    local: dict[str, list[int]]
    local_walks: Mapping[str, Walk] = {}
    exact_at: int | None = None  # the log's newest timestamp, if the scan saw all entries
    may_need_byte_cut: bool = True  # False once some hash is known to halve it well.


class KeptSizes:
    def __init__(self, store: ItemStore) -> None:
        self._records: Records | None = None
        try:
            self._records = Records(store, KIND, lambda _: None, VERSION, sync=False)
        except StorageFailed as error:
            logger.error("the sizes of partitions are counted again, and not kept: %s", error)

    def of(self, hosted: HostedReplica) -> Sizes | None:
        record = self._records.get(str(hosted.partition_id)) if self._records else None
        if record is None or record["of"] != _whose(hosted):
            return None
        estimate, median = record["estimate"], record["byte_median"]
        return Sizes(
            record["walked_index"],
            RangeSize(*record["found"]),
            None if estimate is None else RangeSize(*estimate),
            record["size_bytes"],
            None if median is None else int(median, 16),
            RangeSize(*record["figures"]),
            record["local"],
            {
                name: Walk(RangeSize(*found), then and RangeSize(*then), 0.0)
                for name, (found, then) in record.get("local_walks", {}).items()
            },
            record.get("exact_at"),
            record.get("may_need_byte_cut", True),
        )

    def keep(self, hosted: HostedReplica, sizes: Sizes | None) -> None:
        """Store the sizes if they have changed, or remove them for None. Raises StorageFailed."""
        name, record = str(hosted.partition_id), None if sizes is None else _record(hosted, sizes)
        if self._records is not None and self._records.get(name) != record:
            self._records.save({name: record})

    def keep_only(self, partition_ids: Container[int]) -> None:
        """Remove the records of all other partitions. Raises StorageFailed."""
        if (records := self._records) is not None:
            records.save({name: None for name in records if int(name) not in partition_ids})


def _whose(hosted: HostedReplica) -> Record:
    assert hosted.state is not None
    start, end = hosted.state.item_bounds()
    return {"replica_id": hosted.replica_id, "start": start.hex(), "end": end.hex()}


def _record(hosted: HostedReplica, sizes: Sizes) -> Record:
    local_walks = {
        name: [list(walk.found), walk.estimate and list(walk.estimate)]
        for name, walk in sizes.local_walks.items()
    }
    return {
        "of": _whose(hosted),
        "walked_index": sizes.walked_index,
        "found": list(sizes.found),
        "estimate": None if sizes.estimate is None else list(sizes.estimate),
        "size_bytes": sizes.size_bytes,
        "byte_median": None if sizes.byte_median is None else f"{sizes.byte_median:x}",
        "figures": list(sizes.figures),
        "local": sizes.local,
        **({} if sizes.may_need_byte_cut else {"may_need_byte_cut": False}),
        **({"local_walks": local_walks} if local_walks else {}),
        **({"exact_at": sizes.exact_at} if sizes.exact_at else {}),
    }
