"""Converts the table descriptor of releases 0.1.0 to 0.5.0, version 1.

It has the members of 0.1.0. Each later field is a tag that begins with `aws:`, the access revision
stands in front of `resource_policy`, and flags are texts in the tag `aws:history`.

It has no revision. Its copies still need the orders that they had, so it gets one that keeps them.
`catalog.py` goes on above all of those.

The mark by which a table waited for other Regions is dropped. The Regions that a deletion has
missed become the mark `LostCopy`.
"""

from __future__ import annotations

import re
from typing import Final

import orjson

from stator_core.json_types import Json

_STREAM_TAG: Final = "aws:stream:"
_TEXT_FIELDS: Final = {"aws:parted": "parted", "aws:key": "key_name"}  # by their tags
_JSON_FIELDS: Final = {
    "aws:deletion": "deletion",
    "aws:fill": "fill",
    "aws:insights": "insights",
    "aws:policies": "policies",
    "aws:replication": "replication",
    "aws:triggers": "triggers",
    "aws:undeletion": "undeletion",
}
_OTHER_TAGS: Final = (
    "aws:archive",
    "aws:dated-shards",
    "aws:deferred-indexes",
    "aws:history",
    "aws:vectors",
)
_ACCESS_REVISION: Final = re.compile(r"aws:access ([1-9][0-9]{0,17})(?: .*)?", re.DOTALL)
_STAGES: Final = 4
_ACCESS_REVISIONS: Final = 10**8  # A quorum recovery added millions to these,
_NAME_ORDERS: Final = 10**8  # and to these.
MIGRATED_REVISIONS: Final = _NAME_ORDERS * _ACCESS_REVISIONS * _STAGES  # All are below it.


def from_version_1(stored: Json) -> Json:
    members: Json = stored | {"descriptor_version": 2}
    disguised = (*_TEXT_FIELDS, *_JSON_FIELDS, *_OTHER_TAGS)
    hidden = {key: value for key, value in stored["tags"] if key in disguised}
    tags = [(key, value) for key, value in stored["tags"] if key not in hidden]
    members["tags"] = [[key, value] for key, value in tags if not key.startswith(_STREAM_TAG)]
    members["stream_tags"] = [
        [key.removeprefix(_STREAM_TAG), value] for key, value in tags if key.startswith(_STREAM_TAG)
    ]
    for tag, text in hidden.items():
        if tag in _TEXT_FIELDS:
            members[_TEXT_FIELDS[tag]] = text
        elif tag in _JSON_FIELDS:
            members[_JSON_FIELDS[tag]] = orjson.loads(text)
    if "aws:fill" in hidden:
        members["fill"]["defers_indexes"] = "aws:deferred-indexes" in hidden
    if "aws:archive" in hidden:
        days, members["archive_timeline"] = hidden["aws:archive"].split(" ")
        members["recovery_days"] = int(days)
    if stored["stream"] is not None:  # The tag names the one stream that it holds for.
        is_dated = hidden.get("aws:dated-shards", "") == stored["latest_stream_label"]
        members["stream"] = stored["stream"] | {"has_dated_shard_ids": is_dated}
    vectors = orjson.loads(hidden.get("aws:vectors", "{}"))
    members["global_indexes"] = [
        index | {"vector": vectors.get(index["name"])} for index in stored["global_indexes"]
    ]
    # The rest of this member is a text that 0.1.0 took unchecked. It was never in force or shown.
    revised = _ACCESS_REVISION.fullmatch(members.pop("resource_policy", None) or "")
    undeleted_as = (members.get("undeletion") or {}).pop("name_order", 0)
    members["revision"] = _revision(
        max(members["identifier"], undeleted_as),
        int(revised[1]) if revised else 0,
        _stage_of(members),
    )
    members |= _fields_in_history(orjson.loads(hidden.get("aws:history", "[]")))
    members["marks"] |= _lost_copy(members)
    return members


def _lost_copy(members: Json) -> Json:
    """Return the mark LostCopy of a table that has lost a peer during its deletion, or nothing.

    The fact `missed:KEY` said that until the deletion was cancelled.
    """
    agreed = (members.get("replication") or {}).get("agreed", {})
    missed = agreed.get("facts", {}).get(f"missed:{agreed.get('own')}")
    if missed and missed[2]:
        return {"LostCopy": {"regions": " and ".join(missed[2]), "since": missed[0] / 1000}}
    cancelled = members["marks"].get("NotDeleted")
    return {"LostCopy": cancelled} if cancelled else {}


def _revision(name_order: int, access_revision: int, stage: int) -> int:
    """`name_order` is greater for the table that took a name later, also by an undeletion."""
    name_order = min(name_order, _NAME_ORDERS - 1)
    access_revision = min(access_revision, _ACCESS_REVISIONS - 1)
    return (name_order * _ACCESS_REVISIONS + access_revision) * _STAGES + stage


def _stage_of(members: Json) -> int:
    """Return 0 to 3 for living, DELETING, kept and purged."""
    if members["status"] != "DELETED":
        return 1 if members["status"] == "DELETING" else 0
    is_kept = (members.get("deletion") or {}).get("kept_until") is not None
    return 2 if is_kept else 3


def _fields_in_history(history: list[tuple[str, float]]) -> Json:
    fields: Json = {
        "limited_changes": [],
        "policy_deletions": [],
        "insight_updates": [],
        "marks": {},
    }
    for entry, at in history:
        match entry.split(" "):
            case ["Guarded"]:
                fields["has_guard"] = True
            case ["OverQuota"]:
                fields["has_quota_mark"] = True
            case ["PolicyDeleted", subject, revision]:
                label = None if subject == "table" else subject
                deletion = {"stream_label": label, "revision": int(revision)}
                fields["policy_deletions"].append(deletion)
            case ["InsightsUpdated", identifier, mode]:
                update = {"identifier": int(identifier), "mode": mode, "at": at}
                fields["insight_updates"].append(update)
            case ["Unconfirmed", *_]:  # It held writes until the other Regions had answered.
                pass
            case [setting]:
                fields["limited_changes"].append({"setting": setting, "at": at})
            case [kind, *regions]:
                fields["marks"].setdefault(kind, {"regions": " ".join(regions), "since": at})
    return fields
