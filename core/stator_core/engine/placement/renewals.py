"""Lets ranges of the client tokens' home begin anew, when a person has given up their partitions.

A *renewal* is the first descriptor of an empty partition, with a range epoch above all earlier
ones. It is recorded before any node hears of it, and stays on record. A partition never changes
where it begins, so an older replica that begins within a renewal is of no living partition. It is
*abandoned*, and destroyed whenever it appears.

Only tokens may be treated so: their home decides no transaction. See docs/design/transactions.md.
"""

from __future__ import annotations

from collections.abc import Collection, Container
from dataclasses import replace
from typing import Final

from stator_core.engine.partitions.descriptor import (
    HashRange,
    PartitionDescriptor,
    gaps_between,
    new_partition,
)
from stator_core.engine.partitions.map import PartitionMap

EPOCH_MARGIN: Final = 1_000_000  # above any splits and merges that only the lost nodes know of


def is_abandoned(
    descriptor: PartitionDescriptor, renewals: Collection[PartitionDescriptor]
) -> bool:
    return any(
        descriptor.range.start in renewal.range and descriptor.range_epoch < renewal.range_epoch
        for renewal in renewals
    )


def lost_ranges(
    system: PartitionDescriptor,
    reported: Collection[PartitionDescriptor],
    renewals: Collection[PartitionDescriptor],
    given_up: Container[int],
) -> list[HashRange]:
    """Return the hashes that are left to partitions with the ids `given_up`, or to none at all.

    `system` is the system partition's present descriptor, and `reported` has those of the replicas
    with its identifier on the nodes that answer.
    """
    known = PartitionMap(system.table_identifier)
    for descriptor in reported:
        if descriptor.range.start >= system.range.end and not is_abandoned(descriptor, renewals):
            known = known.updated(descriptor)
    staying = [each.range for each in known.partitions if each.partition_id not in given_up]
    return list(gaps_between([system.range, *staying]))


def renewal_of(
    hashes: HashRange,
    partition_id: int,
    system: PartitionDescriptor,
    earlier: Collection[PartitionDescriptor],
) -> PartitionDescriptor:
    """Return an empty partition's first descriptor. It has the system partition's voters."""
    node_ids = tuple(voter.node_id for voter in system.voters)
    first = new_partition(
        partition_id, system.table_name, system.table_identifier, hashes, node_ids
    )
    return replace(first, range_epoch=max(each.range_epoch for each in earlier) + EPOCH_MARGIN)
