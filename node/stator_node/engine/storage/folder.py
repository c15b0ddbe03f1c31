"""The data directory: its lock and its format version.

    FOLDER/FORMAT     one JSON line: format version and level, a random id, creation time, whether
                      it is encrypted, checksum
    FOLDER/LOCK       locked (flock) by the process that uses the directory; holds its process id
    FOLDER/rocksdb/   the database (`rocksdb.py`)
    FOLDER/rocksdb.synced   how far its writes were synced (`sync_mark.py`)
    FOLDER/keys/      the wrapped data keys of an encrypted directory (`encryption/key_files.py`)
    FOLDER/kept/      table files that a log entry may name (`kept_files.py`)
    FOLDER/staging/   table files on their way into the database (`folder_staging.py`)
    FOLDER/worker/    there for a moment, when a worker process starts (`worker_walks.py`)

A process opens it before anything else touches the directory. Invariant: two processes never have
one directory open, and a directory of another format is left untouched.
"""

from __future__ import annotations

import contextlib
import fcntl
import json
import logging
import os
import stat
import zlib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from stator_core import format_level
from stator_node import machine
from stator_node.engine.object_store.atomic_files import sync_file, sync_path
from stator_node.engine.storage.losses import sync_mark
from stator_node.interfaces import StorageFailed

logger = logging.getLogger(__name__)

FORMAT_VERSION = 5
DATABASE = "rocksdb"
KEYS = "keys"
VECTOR_GRAPHS = "vectors"  # the files of `features/vectors/graph_files.py`
UNFINISHED_SEEDS = "unfinished-seeds"  # the marks of `processes/table_seeds.py`
# What a directory may hold before it has a FORMAT: our own beginnings, and what a file system puts
# into its root.
OWN_NAMES = frozenset(
    ("LOCK", "FORMAT.new", "rocksdb.synced", "lost+found", "buckets", "archive", "archive-keys")
)

_OWN_FOLDERS = (DATABASE, KEYS, "archive", "archive-scratch", "buckets", "control", "node-*")


class FolderRefused(Exception):
    """The directory cannot be used as it is; the text says why and what to do."""


class FolderDamaged(FolderRefused):
    """One of the directory's small files is not as it was written."""


class Folder:
    """A data directory with the members of its FORMAT. Only its lock's holder may change them."""

    def __init__(self, path: Path, content: dict[str, Any]) -> None:
        self.path = path
        self.database_path = path / DATABASE
        self.folder_id: str = content["folder_id"]
        self._content = content

    @property
    def level(self) -> int:
        return int(self._content["level"])

    @property
    def is_encrypted(self) -> bool:
        """Whether the directory has ever been opened with a key."""
        return self._content["encrypted"] or any((self.path / KEYS).glob("[0-9]*"))

    def change_format(self, changes: dict[str, object]) -> None:
        """Store members of FORMAT, atomically and durably. Raises OSError."""
        content = self._content | changes
        write_with_checksum(self.path / "FORMAT", content)
        self._content = content


class DataFolder(Folder):
    """A locked data directory of today's format. Use as a context manager, or call `close`."""

    def __init__(
        self,
        path: Path,
        *,
        create: bool,
        now: float,
        level: int = format_level.OLDEST,
    ) -> None:
        """Lock the directory and check its format, making it first if `create`.

        Raises FolderRefused. A new directory gets `now` (epoch seconds) and the format `level`.
        That of a cluster begins at the oldest level, and receives the cluster's.
        """
        try:
            if create:
                path.mkdir(parents=True, exist_ok=True)
            elif not path.is_dir():
                raise FolderRefused(f"there is no data directory at {path}")
        except OSError as error:
            raise FolderRefused(f"cannot use {path} as data directory: {error}") from error
        check_is_ours(path, may_be_new=create)
        with contextlib.ExitStack() as held:
            lock = held.enter_context(locked(path))
            if not (path / "FORMAT").exists():
                _write_format(path, now, level)
            content = read_format(path)
            check_format(path, content)
            super().__init__(path, content)
            _sign(lock)
            if create:
                make_private(path)
            self._held = held.pop_all()

    def mark_level(self, level: int) -> None:
        """Store a higher format level. Raises StorageFailed."""
        try:
            if level > self.level:
                self.change_format({"level": level})
        except OSError as error:
            raise StorageFailed(f"cannot write {self.path / 'FORMAT'}: {error}") from error

    def mark_encrypted(self) -> None:
        """Call this before the first encrypted entry. Raises OSError."""
        if not self._content["encrypted"]:
            self.change_format({"encrypted": True})

    def close(self) -> None:
        """Give the lock back. Safe to call twice."""
        self._held.close()

    def __enter__(self) -> DataFolder:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def data_folders(path: Path) -> list[Path]:
    """Return the data directories in a path, such as that of `--zones 3` or of a supervisor."""
    places = (path, path / "control", *sorted(path.glob("node-*")))
    return [it for it in places if (it / "FORMAT").exists() or (it / DATABASE).exists()] or [path]


def check_is_ours(path: Path, *, may_be_new: bool) -> None:
    """Refuse a directory that is not Stator's, before even a lock file is put there."""
    try:
        names = sorted(found.name for found in path.iterdir())
        has_cluster = "control" in names and (path / "control" / "FORMAT").exists()
    except OSError as error:
        raise FolderRefused(f"cannot use {path} as data directory: {error}") from error
    if "FORMAT" in names:
        return
    if DATABASE in names:
        raise FolderRefused(
            f"{path} holds a database but no FORMAT file; it was damaged or is not "
            "Stator's. Restore FORMAT from a copy, or choose another directory"
        )
    if not may_be_new:
        raise FolderRefused(f"{path} is not a Stator data directory: no FORMAT file")
    if has_cluster:
        raise FolderRefused(
            f"{path} holds the data of a cluster; start with --zones 3, or choose a new "
            "or an empty directory"
        )
    for name in names:
        if name not in OWN_NAMES and not name.startswith("."):
            raise FolderRefused(
                f"{path} is not a Stator data directory and not empty (it holds "
                f"{name}); choose a new or an empty directory"
            )


@contextlib.contextmanager
def locked(path: Path) -> Iterator[int | None]:
    """Hold a directory's lock, and yield its descriptor. Raises FolderRefused.

    The readers of a read-only directory share it.
    """
    lock_path, is_read_only = path / "LOCK", not os.access(path, os.W_OK)
    if is_read_only and not lock_path.exists():  # No process runs without that file.
        yield None
        return
    flags = os.O_RDONLY if is_read_only else os.O_RDWR | os.O_CREAT
    try:
        descriptor = os.open(lock_path, flags | os.O_CLOEXEC, 0o600)
    except OSError as error:
        raise FolderRefused(f"cannot open {lock_path}: {error}") from error
    try:
        fcntl.flock(descriptor, (fcntl.LOCK_SH if is_read_only else fcntl.LOCK_EX) | fcntl.LOCK_NB)
    except OSError:
        holder = os.read(descriptor, 32).decode("ascii", "replace").strip() or "unknown"
        os.close(descriptor)
        raise FolderRefused(
            f"the data directory {path} is in use by process {holder}; "
            "stop that process or choose another directory"
        ) from None
    try:
        yield descriptor
    finally:
        os.close(descriptor)


def _sign(lock: int | None) -> None:
    """Name this process in the lock. On a full disk the lock holds all the same."""
    if lock is not None:
        with contextlib.suppress(OSError):
            os.ftruncate(lock, 0)
            os.pwrite(lock, f"{os.getpid()}\n".encode("ascii"), 0)


def make_private(folder: Path) -> None:
    """Deny other users access to a directory that was made with another umask.

    New files are covered by the umask in `__main__.py`. Somebody else may own a volume's root, so
    our directories in it are restricted too. A directory with the setgid bit stays open to its
    group, because Kubernetes has given it to the pod's fsGroup.
    """
    for each in (folder, *(found for name in _OWN_FOLDERS for found in folder.glob(name))):
        try:
            status = each.stat()
            closed = stat.S_IRWXO if status.st_mode & stat.S_ISGID else stat.S_IRWXO | stat.S_IRWXG
            is_ours = status.st_uid == os.geteuid() and not status.st_mode & stat.S_ISVTX
            if is_ours and status.st_mode & closed:
                each.chmod(stat.S_IMODE(status.st_mode) & ~closed)
        except OSError as error:
            logger.warning("%s stays open to other users: %s", each, error.strerror)


def write_with_checksum(path: Path, content: dict[str, object]) -> None:
    """Replace one of the directory's small files, atomically and durably. Raises OSError."""
    temporary = path.with_name(f"{path.name}.new")
    with temporary.open("w", encoding="ascii") as file:
        file.write(with_checksum(content))
        file.flush()
        sync_file(file.fileno())
    temporary.rename(path)
    sync_path(path.parent)


def with_checksum(content: dict[str, object]) -> str:
    """Return one JSON line with a checksum of itself."""
    body = json.dumps(content, sort_keys=True)
    return json.dumps({**content, "crc32": zlib.crc32(body.encode("ascii"))}) + "\n"


def without_checksum(path: Path) -> dict[str, Any]:
    """Read a line of `with_checksum`. Raises FolderDamaged and OSError."""
    try:
        content: dict[str, Any] = json.loads(path.read_text(encoding="ascii"))
        checksum = content.pop("crc32")
    except (ValueError, KeyError, TypeError, AttributeError) as error:
        raise FolderDamaged(f"{path} is damaged: {error}") from error
    if zlib.crc32(json.dumps(content, sort_keys=True).encode("ascii")) != checksum:
        raise FolderDamaged(f"{path} is damaged: its checksum does not match")
    return content


def read_format(folder: Path) -> dict[str, Any]:
    """Return the members of a directory's FORMAT, of whatever version. Raises FolderRefused."""
    path = folder / "FORMAT"
    try:
        content = without_checksum(path)
    except OSError as error:
        raise FolderRefused(f"cannot use {path}: {error}") from error
    if missing := {"format", "folder_id"} - content.keys():
        raise FolderDamaged(f"{path} is damaged: it lacks {', '.join(sorted(missing))}")
    return content


def check_format(folder: Path, content: dict[str, Any]) -> None:
    """Raise FolderRefused unless this version reads a directory with such a FORMAT."""
    if (version := content["format"]) > FORMAT_VERSION:
        raise FolderRefused(
            f"{folder} has format {version}; this version of Stator reads and writes format "
            f"{FORMAT_VERSION}. Use the version that wrote it, or a newer one"
        )
    if version < FORMAT_VERSION or content["level"] < format_level.OLDEST:
        raise FolderRefused(f"{folder} must be migrated first: start its server, which does that")
    if content["level"] > format_level.NEWEST:
        raise FolderRefused(
            f"{folder} is at format level {content['level']}; this version of Stator supports "
            f"levels up to {format_level.NEWEST}. Use the version that wrote it, or a newer one"
        )


def _write_format(folder: Path, now: float, level: int) -> None:
    content = {
        "format": FORMAT_VERSION,
        "folder_id": str(machine.new_uuid()),
        "created": now,
        "level": level,
        "encrypted": False,
    }
    try:
        sync_mark.path_of(folder / DATABASE).touch(0o600)
        write_with_checksum(folder / "FORMAT", content)
    except OSError as error:
        raise FolderRefused(f"cannot use {folder / 'FORMAT'}: {error}") from error
