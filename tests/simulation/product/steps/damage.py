"""Plants damaged items, and tells which still wait for a repair."""

import contextlib

from simulation.promise import PromiseBroken
from stator_core.engine.system_partition.records import SYSTEM_PARTITION
from stator_core.model.formats import item_format
from stator_node.interfaces import StorageFailed

COPIES = 3


def plant(scene, victim, silent_share, states=None):
    with contextlib.suppress(StorageFailed):
        states = states or [
            it.state for it in victim.replicas if it.state and it.partition_id != SYSTEM_PARTITION
        ]
        ranges = [each for it in states for each in it.content_ranges() if each[0] == "items"]
        held = scene.one_of(filter(None, (list(victim.store.cursor(*each)) for each in ranges)))
        is_silent = scene.maybe(silent_share)
        for key, stored in scene.chance.choices(held, k=5):  # Clients may overwrite some in time.
            payload, size, *version = item_format.read(key, stored)
            resized = item_format.encode(key, payload, size + 1, *version)
            wrong = resized if is_silent else stored + b" "
            victim.store.write([("items", key, wrong)], sync=True)
            scene.run.damage.append((key, wrong))
        scene.run.note(f"{victim} has damaged items")
        if any(len(it.descriptor.replicas) > len(it.descriptor.voters) for it in states):
            scene.run.note("a partition gets a replica meanwhile")
        victim.region.differences += 1


def durable_items(process, state):
    with contextlib.suppress(StorageFailed):
        process.store.sync()
        return dict(process.store.cursor("items", *state.item_bounds()))
    return {}


def sound_items_stay(run, held, behind, damaged):
    """What `behind` has `held` must still be there, unless clients or a move have taken it."""
    if not (behind.store and damaged.store):
        return
    owned = [it.state.item_bounds() for it in behind.replicas if it.state and not it.stopped]
    with contextlib.suppress(StorageFailed):
        for key, stored in held.items():
            is_current = damaged.store.get(key) in (stored, stored + b" ")
            if is_current and any(start <= key < end for start, end in owned):
                if behind.store.get(key) != stored:
                    raise PromiseBroken(f"a damaged replica costs {behind} a sound item: {key}")
                run.counts["sound item outlasts a damaged leader"] += 1


def awaits_repair(damage, stores):
    """`damage` has keys with their wrong values. The store of a node that is down is None.

    A snapshot may copy a wrong item whose checksum is valid, and two such replicas outvote the
    third (`docs/reference/failures.md`). Nothing can notice that item once all copies have it.
    """
    if damage and None in stores:
        return True
    for key, wrong in damage:
        try:
            holders = sum(each.get(key) == wrong for each in stores)
        except StorageFailed:
            return True
        if holders and (holders < COPIES or not _has_valid_checksum(key, wrong)):
            return True
    return False


def _has_valid_checksum(key, stored):
    try:
        item_format.read(key, stored)
    except item_format.Damaged:
        return False
    return True
