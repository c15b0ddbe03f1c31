"""Records and checks which cluster, zone and node a storage volume belongs to.

    FOLDER/NODE   one JSON line: format version, cluster id, zone, node id, checksum

A storage process checks this before it reads any data. A node's identity is on its volume, not in
its pod, so two volumes that are exchanged take their nodes along. Invariant: a directory of another
cluster or zone is refused and left untouched.
"""

from __future__ import annotations

from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import NoReturn

from stator_core.problems import NODE_EXCLUDED
from stator_node.engine.storage.folder import (
    FolderRefused,
    without_checksum,
    write_with_checksum,
)

FILE_NAME = "NODE"
IDENTITY_VERSION = 1
EXCLUDED_VERSION = 2  # marks the directory of an excluded node


@dataclass(frozen=True, slots=True)
class NodeIdentity:
    """`node_id` is the directory's own id: see `folder.py`."""

    cluster_id: str
    zone: str
    node_id: str
    is_excluded: bool = False


def take(path: Path, identity: NodeIdentity) -> None:
    """Claim a directory for this node, or check that it is this node's. Raises FolderRefused.

    A directory without an identity gets this one.
    """
    found = read(path)
    if found is None:
        _write(path, identity)
        return
    if found.node_id != identity.node_id:
        raise FolderRefused(
            f"{path} is put together of two: FORMAT is of node {identity.node_id}, {FILE_NAME} of"
            f" node {found.node_id}; restore both from one copy, or choose another directory"
        )
    if found.cluster_id != identity.cluster_id:
        raise FolderRefused(
            f"{path} is of cluster {found.cluster_id}, and this is cluster {identity.cluster_id}:"
            " its data is left alone; give the pod another volume, or this volume its own cluster"
        )
    if found.is_excluded:
        raise _exclusion(path, found)
    if found.zone != identity.zone:
        raise FolderRefused(
            f"{path} is of zone {found.zone}, and this is zone {identity.zone}: two replicas of one"
            " partition could meet here; give the pod another volume, or bring this one back"
        )


def exclude(path: Path, identity: NodeIdentity) -> NoReturn:
    """Mark the directory of a node that an earlier release has excluded. Raises FolderRefused."""
    _write(path, replace(identity, is_excluded=True))
    raise _exclusion(path, identity)


def _exclusion(path: Path, identity: NodeIdentity) -> FolderRefused:
    return FolderRefused(
        f"{NODE_EXCLUDED}a quorum recovery has gone on without node {identity.node_id}, so the data"
        f" in {path} must never be served again; move it away, or give the pod an empty volume"
    )


def read(path: Path) -> NodeIdentity | None:
    """Return the directory's identity, or None if it has none. Raises FolderRefused."""
    file = path / FILE_NAME
    try:
        if not file.exists():
            return None
        content = without_checksum(file)
    except OSError as error:
        raise FolderRefused(f"cannot use {file}: {error}") from error
    if (version := content.get("version")) not in (IDENTITY_VERSION, EXCLUDED_VERSION):
        raise FolderRefused(f"{file} is of a newer version of Stator; use that version")
    return NodeIdentity(
        content["cluster_id"], content["zone"], content["node_id"], version == EXCLUDED_VERSION
    )


def _write(path: Path, identity: NodeIdentity) -> None:
    members = asdict(identity)
    version = EXCLUDED_VERSION if members.pop("is_excluded") else IDENTITY_VERSION
    try:
        write_with_checksum(path / FILE_NAME, {"version": version, **members})
    except OSError as error:
        raise FolderRefused(f"cannot write {path / FILE_NAME}: {error}") from error
