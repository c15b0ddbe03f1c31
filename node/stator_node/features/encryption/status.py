"""The status of encryption in a directory and in a cluster: as a report, metrics and sentences."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import TYPE_CHECKING, Final, TypedDict, cast

from stator_core.exposition import Family, by, one
from stator_core.model.tables.encryption import Encrypted

if TYPE_CHECKING:
    from stator_node.engine.cluster_client.reports import NodeView

REPORTED: Final = "encryption"  # a member of the report of every node that has a key
SENTENCES_MAX: Final = 10


class EncryptionStatus(TypedDict):
    """How far a directory is encrypted. Keys are given by their names."""

    stage: str  # "sealing", "purging" or "done"
    moved: int  # entries, since the start
    plain_tables: int  # tables and global indexes with plain items
    versions: dict[str, list[str]]  # of each key, those that the directory needs
    away: dict[str, str]  # why each key that is unavailable is so
    failing: list[str]  # the keys whose source fails for the moment
    keyless: list[int]  # the deleted tables whose keys are unavailable
    locked: list[int]  # the tables whose keys have been unavailable since the start


def of_node(node: NodeView) -> EncryptionStatus | None:
    """Return the status that a node has reported, if it has a key."""
    return cast("EncryptionStatus | None", node.report.encryption)


def of_nodes(nodes: Iterable[NodeView]) -> Encrypted:
    """Return how far the nodes' directories are encrypted. A silent one is as it last reported."""
    statuses = [of_node(node) for node in nodes if node.has_reported]
    stages = {None if status is None else status["stage"] for status in statuses}
    return "ENABLED" if stages <= {"done"} else "DISABLED" if stages == {None} else "UPDATING"


def families(status: EncryptionStatus) -> Iterator[Family]:
    versions, away = status["versions"], status["away"]
    said = "1 when nothing plain is left in the directory"
    yield Family("stator_encryption_complete", "gauge", said, one(int(status["stage"] == "done")))
    said = "tables and global indexes that still have plain items"
    yield Family("stator_encryption_plain_tables", "gauge", said, one(status["plain_tables"]))
    said = "plain entries that were encrypted"
    yield Family("stator_encryption_moved_entries_total", "counter", said, one(status["moved"]))
    yield Family(
        "stator_encryption_key_version",
        "gauge",
        "1 for each version of a key that the directory needs",
        [({"key": name, "version": it}, 1) for name, each in versions.items() for it in each],
    )
    flags = by("key", dict.fromkeys(versions, 0) | dict.fromkeys(away, 1))
    yield Family("stator_encryption_key_away", "gauge", "1 while a key cannot be used", flags)


def facts(folders: Mapping[str, EncryptionStatus | None]) -> dict[str, list[str]]:
    """Describe the pool's encryption in sentences, for the operator.

    `folders` has each pod's status, or None for a pod that runs without a key.
    """
    left, away, versions = [], dict[str, list[tuple[str, str]]](), dict[str, set[str]]()
    for pod, status in sorted(folders.items()):
        if status is None:
            left.append(f"{pod} runs without a key")
            continue
        if status["stage"] == "sealing":
            left.append(f"{pod} has plain entries, and items of {status['plain_tables']} tables")
        elif status["stage"] != "done":
            left.append(f"{pod} clears its old files")
        for name, why in status["away"].items():
            away.setdefault(name, []).append((pod, why))
        for name, each in status["versions"].items():
            versions.setdefault(name, set()).update(each)
    left += [f"{shown(name)} is being rotated" for name in versions if len(versions[name]) > 1]
    reasons = [
        f"{shown(name)} is unavailable for {len(said)} of {len(folders)} pods; {': '.join(said[0])}"
        for name, said in sorted(away.items())
    ]
    needed = [f"{shown(name)}: {', '.join(sorted(versions[name]))}" for name in sorted(versions)]
    return {"away": _few(reasons), "left": _few(left), "versions": _few(needed)}


def _few(sentences: list[str]) -> list[str]:
    more = len(sentences) - SENTENCES_MAX
    return sentences if more <= 0 else [*sentences[:SENTENCES_MAX], f"and {more} more"]


def shown(name: str) -> str:
    return f"the key {name}" if name else "the default key"
