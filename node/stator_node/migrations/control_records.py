"""Migrates the control store, before the control role reads it.

    migrations   in the family "meta", in the item format: {"version": 1, "steps": [NAME, …]}

In a cluster the leading supervisor does this, so the writes go through the system partition's log.
Invariant: a step's name is written after its changes, so an interrupted step runs again.
"""

from __future__ import annotations

import logging
import pkgutil
from typing import Final

import orjson

from stator_core.model.formats import item_format
from stator_node.interfaces import ItemStore
from stator_node.migrations.steps import CONTROL_STEPS

logger = logging.getLogger(__name__)

KEY: Final = b"migrations"
VERSION: Final = 1


def migrate(store: ItemStore) -> None:
    """Run the steps that the store has not had. Raises StorageFailed, Damaged and ValueError."""
    stored = store.get_from("meta", KEY)
    if stored is None and _is_new(store):
        _record(store, list(CONTROL_STEPS))  # A new store needs none.
        return
    done = [] if stored is None else orjson.loads(item_format.payload_of(KEY, stored))["steps"]
    if unknown := sorted(set(done) - CONTROL_STEPS.keys()):
        raise ValueError(
            "it has had migrations that this version of Stator does not know "
            f"({', '.join(unknown)}). Use the version that wrote it, or a newer one"
        )
    for name, step in CONTROL_STEPS.items():
        if name not in done:
            writes = list(pkgutil.resolve_name(step)(store))
            if writes:
                logger.info("the control store is migrated: %s", name)
            for operations in writes:
                store.write(operations, sync=False)
            done.append(name)
            _record(store, done, sync=bool(writes))


def _is_new(store: ItemStore) -> bool:
    """A supervisor's directory has its mark as a copy before it has any record."""
    return all(key.startswith(b"copy") for key, _ in store.cursor("meta", b"", b"\xff").take(3))


def _record(store: ItemStore, steps: list[str], *, sync: bool = False) -> None:
    content = orjson.dumps({"version": VERSION, "steps": steps})
    store.write([("meta", KEY, item_format.encode_record(KEY, content))], sync=sync)
