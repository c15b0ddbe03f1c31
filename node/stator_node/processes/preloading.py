"""Whether one process must load its deferred parts (`roles/deferred.py`) before it is ready."""

from __future__ import annotations

from typing import Final

from stator_core.model.keys.key_format import successor
from stator_node.engine.tables.catalog import Catalog
from stator_node.interfaces import ItemStore
from stator_node.processes.features import Features
from stator_node.roles.settings import LocalSettings

# How the keys of the family "meta" begin that no deferred part reads. Any other key counts as a
# record of such a part, so one that is missing here only makes a start slower.
OF_EVERY_START: Final = (
    *(b"table/", b"identifiers", b"revisions"),
    *(b"figures/", b"stream/", b"expiries/", b"stamps", b"probe"),
    *(b"memo/", b"account/", b"past/", b"check/", b"deleted/", b"clock/", b"migrations"),
)


def must_preload(
    settings: LocalSettings, features: Features, store: ItemStore, catalog: Catalog
) -> bool:
    """Return whether the deferred parts are needed from the start. Raises StorageFailed."""
    # Metrics have the families of all parts from the first scrape on.
    shows_metrics = settings.metrics_port is not None or settings.telemetry.metrics is not None
    tables = *catalog.tables.values(), *catalog.deleted.values()
    is_needed = any(each.must_preload(settings, tables) for each in features.all)
    return settings.preload or shows_metrics or is_needed or _has_other_records(store)


def _has_other_records(store: ItemStore) -> bool:
    start = b""
    while found := store.cursor("meta", start, b"\xff").take(1):
        known = [each for each in OF_EVERY_START if found[0][0].startswith(each)]
        if not known:
            return True
        start = successor(known[0])
    return False
