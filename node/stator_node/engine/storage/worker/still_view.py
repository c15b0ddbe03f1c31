"""A view of a database that another process has open and goes on writing to.

RocksDB calls it a secondary instance. It reads MANIFEST, opens every table file, and replays the
logs into memory. It is never told to catch up, so it stands still, also when its files are deleted.
It shows every write that was in the log's file before it was opened, and maybe later ones. But if
a table file is damaged or gone, RocksDB silently goes back to an earlier set of files. So a view is
complete only if its `table_files` equal those of the process that owns the database.

rocksdict writes its own `rocksdict-config.json` again at each opening, with the same content. The
database opens whatever a kill leaves of that file.
"""

from __future__ import annotations

import shutil
from pathlib import Path

from rocksdict import AccessType

from stator_node.engine.storage.log_files import log_sizes
from stator_node.engine.storage.memory_budget import MIB, MemoryBudget
from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.interfaces import StorageFailed

# A scan reads each block once. The write buffers are as large as the logs make them.
BUDGET = MemoryBudget(cache_bytes=8 * MIB, write_buffers_bytes=384 * MIB)


class StillView(RocksItemStore):
    def __init__(self, path: Path, scratch: Path) -> None:
        """`scratch` is a directory for RocksDB's info log, gone on return. Raises StorageFailed."""
        self._scratch = scratch
        before = log_sizes(path).keys()
        try:
            super().__init__(path, read_only=True, budget=BUDGET)
        finally:
            shutil.rmtree(scratch, ignore_errors=True)
        # If a log was flushed and deleted after MANIFEST was read, its writes are in neither, and
        # RocksDB does not notice.
        if not before <= log_sizes(path).keys():
            self.close()
            raise StorageFailed("a log of the database was deleted while the view was opened")

    def _access(self) -> AccessType:
        return AccessType.secondary(str(self._scratch))

    def _check_logs(self) -> None:
        """Skip the check: the owner has made it, and the last log may end in mid-write."""
