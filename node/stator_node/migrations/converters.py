"""The converters of old records, by kind and version: see `stator_core/converters.py`.

Some absences cannot be converted, so their readers take them as ordinary values: an archive without
control records or their cover, a deletion or an expiry's tombstone without its time, a description
in the archive that names a key which it never had, and a Kubernetes object without the annotations
or the status that name its table.
"""

from __future__ import annotations

import functools

from stator_core import converters


def install_converters() -> None:
    """Let this process read the records of all releases."""
    converters.install(_load)


@functools.cache
def _load() -> converters.Converters:
    """Import each converter in here, because most processes never meet an old record."""
    from stator_node.migrations import migration_progress, table_descriptor, trigger

    return {
        ("table descriptor", 1): table_descriptor.from_version_1,
        ("trigger", 1): trigger.from_version_1,
        ("migration progress", 1): migration_progress.from_version_1,
    }
