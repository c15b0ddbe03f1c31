"""The steps that bring the features' records in the control store to today's form."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from typing import Final

import orjson

from stator_core.features.checks import records as checks
from stator_core.json_types import Json
from stator_core.model.formats import item_format
from stator_core.model.keys.key_format import successor
from stator_core.model.tables.table import Table
from stator_node import machine
from stator_node.engine.tables.catalog import IDENTIFIERS_KEY, read_descriptors
from stator_node.features.backups.archive.management.record import UNKNOWN_HOME
from stator_node.interfaces import ItemStore, Operation

Writes = Iterator[list[Operation]]

DAY_SECONDS: Final = 86_400
INTERVAL_SECONDS: Final = 2  # of every cluster up to 0.4.0
LISTS_AT_ONCE: Final = 500


def functions(store: ItemStore) -> Writes:
    """Move `target/NAME` to `function/NAME`. Where a name has both, the latter is the newer."""
    for key, stored in read(store, b"target/"):
        moved = b"function/" + key.removeprefix(b"target/")
        is_superseded = store.get_from("meta", moved) is not None
        yield [_removed(key)] if is_superseded else [_removed(key), written(moved, stored)]


def alarm_actions(store: ItemStore) -> Writes:
    """Take the function's ARN out of each unsent event."""
    for key, stored in read(store, b"alarm-action/"):
        action = stored["record"]
        if "statorFunctionArn" in action["event"]:
            action["function_arn"] = action["event"].pop("statorFunctionArn")
            yield [written(key, stored)]


def attribute_lists(store: ItemStore) -> Writes:
    """Count the lists of 0.2.0, which stored no day, as used today."""
    today, writes = int(machine.clock().now() // DAY_SECONDS), []
    for key, stored in read(store, b"attribute-list/"):
        if "used_day" not in stored["record"]:
            stored["record"]["used_day"] = today
            writes.append(written(key, stored))
    for start in range(0, len(writes), LISTS_AT_ONCE):
        yield writes[start : start + LISTS_AT_ONCE]


def unsure_times(store: ItemStore) -> Writes:
    """Move `archive-unsure/TIMELINE` into the record of its timeline."""
    timelines = dict(read(store, b"archive/lines/"))
    for key, stored in read(store, b"archive-unsure/"):
        line, writes = b"archive/lines/" + stored["name"].encode(), [_removed(key)]
        if line in timelines:
            writes.append(written(line, timelines[line] | {"unsure": stored["spans"]}))
        yield writes


def archive_interval(store: ItemStore) -> Writes:
    """Record the default of a cluster that 0.4.0 or earlier has made, so that it does not grow.

    One that has never had a table counts as new.
    """
    key = b"archive-interval/default"
    if store.get_from("meta", key) is None and store.get_from("meta", IDENTIFIERS_KEY) is not None:
        yield [written(key, {"version": 1, "record": {"seconds": INTERVAL_SECONDS}})]


def archive_home(store: ItemStore) -> Writes:
    """Record that a directory which has archived may be a copy. No release noted where it ran."""
    key, new = b"archive/claims", {"version": 1, "claims": [], "wary_seconds": 0}
    if store.get_from("meta", b"archive/owner") is None:
        return
    claims = new if store.get_from("meta", key) is None else dict(read(store, key)).get(key)
    if claims is not None and "home" not in claims:
        yield [written(key, claims | {"home": [*UNKNOWN_HOME]})]


def first_checks(store: ItemStore) -> Writes:
    """Begin the first check of young tables too, since 0.3.0 may have left an index wrong.

    That of any other table without a record is due anyway.
    """
    now, never_checked = machine.clock().now(), checks.Record()
    for _, table in read_descriptors(store):
        if not isinstance(table, Table):
            continue
        key = b"check/%d" % table.identifier
        waits = now < never_checked.due_at(table, now) <= table.created + checks.FIRST_CHECK_SECONDS
        if waits and store.get_from("meta", key) is None:
            begun = never_checked.begun(table, now, lanes=1, regions=(), is_requested=False)
            yield [written(key, {"version": 1, "record": checks.to_json(begun)})]


def jobs(store: ItemStore) -> Writes:
    """Give the facts of every job, ended or not, today's members."""
    for key, stored in read(store, b"job/"):
        job, before = stored["job"], orjson.dumps(stored)
        if (requester := job["facts"].get("requester")) and requester["version"] == 1:
            requester |= {"version": 2, "account": []}
        if job["kind"] in ("restore", "rehearsal"):
            _mend_copy(job["facts"], goes_on=job["ended"] is None)
        elif job["kind"] == "import":
            _mend_import(job["facts"])
        if orjson.dumps(stored) != before:
            yield [written(key, stored)]


def _mend_copy(facts: Json, *, goes_on: bool) -> None:
    """0.1.1 kept no positions in its shares, so a copy that it left unfinished begins again."""
    facts.pop("items_at_most", None)
    if any(len(share) == 3 for share in facts.get("shares", ())):
        begins_again = goes_on and not facts.get("is_filled")
        facts["shares"] = [] if begins_again else [[*share[:3], ""] for share in facts["shares"]]


def _mend_import(facts: Json) -> None:
    """0.1.1 kept its only share as `progress`, and later releases the shares' ETags apart."""
    if "progress" in facts:
        facts["shares"] = [facts.pop("progress")]
    etags = facts.pop("etags", {})
    for share in facts.get("shares", ()):
        if share["name"] in etags:
            share["etag"] = etags[share["name"]]


def read(store: ItemStore, prefix: bytes) -> Iterator[tuple[bytes, Json]]:
    """Yield the sound records. Their readers report the others."""
    for key, stored in store.cursor("meta", prefix, successor(prefix)):
        members = None
        with suppress(item_format.Damaged, ValueError):
            members = orjson.loads(item_format.payload_of(key, stored))
        if members is not None and members.get("version") == 1:
            yield key, members


def written(key: bytes, members: Json) -> Operation:
    return "meta", key, item_format.encode_record(key, orjson.dumps(members))


def _removed(key: bytes) -> Operation:
    return "meta", key, None
