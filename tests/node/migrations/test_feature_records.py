"""The features' records, as releases wrote them, are read by today's code after the steps."""

import time

import orjson
import pytest

from stator_core.features.access.authorization.requester import Requester
from stator_core.features.backups.archive.unsure_times import Unsure
from stator_core.features.checks import records as checks
from stator_core.model.formats import item_format
from stator_core.model.tables import table
from stator_node.engine.object_store.settings import StoreSettings
from stator_node.engine.storage.records import Records
from stator_node.features.backups.archive.management.interval import Interval
from stator_node.features.backups.archive.management.record import ArchiveRecord
from stator_node.features.backups.archive.management.removal import Claims
from stator_node.features.backups.jobs.facts import EXPORT, IMPORT, RESTORE
from stator_node.features.backups.jobs.jobs import Jobs
from stator_node.features.backups.jobs.restore.restores import copied
from stator_node.features.backups.jobs.transfer.import_run import Progress
from stator_node.features.backups.wiring.control import home_of
from stator_node.memory import ManualClock, MemoryItemStore
from stator_node.migrations import control_records
from support.backups.memory_store import MemoryBucket
from support.engine.scripted_links import music
from support.one_node import table_body
from support.table_bodies import active, index
from support.virtual_hosts import in_virtual_time

TARGET = {"url": "http://q", "protocol": "sqs", "timeout_seconds": 30.0, "headers": "e30="}
SHARE = {"name": "rows.csv", "size": 21, "rows": 2, "bytes_read": 21, "imported": 2, "errors": 0}


def migrated(stored):
    """Return a store with these records, after all steps. A second run must change nothing."""
    store = MemoryItemStore()
    for name, members in stored.items():
        key = name.encode()
        store.write(
            [("meta", key, item_format.encode_record(key, orjson.dumps(members)))], sync=True
        )
    control_records.migrate(store)
    after = list(store.cursor("meta", b"", b"\xff"))
    store.write([("meta", control_records.KEY, None)], sync=True)
    control_records.migrate(store)
    assert list(store.cursor("meta", b"", b"\xff")) == after
    return store


def record(members):
    return {"version": 1, "record": members}


def migrated_job(kind, facts, ended=None):
    job = {"kind": kind.name, "name": "one", "facts": facts, "started": 1.0, "ended": ended}
    store = migrated({f"job/{kind.name}/one": {"version": 1, "job": job}})
    return Jobs(store, ManualClock(), print).get(kind, "one")


def test_a_target_becomes_a_function_unless_a_newer_one_has_its_name():
    service = TARGET | {"protocol": "invoke"}
    targets = {"target/a/queue": record(TARGET), "target/a/both": record(TARGET)}

    store = migrated(targets | {"function/a/both": record(service)})

    assert dict(Records(store, "function", print)) == {"a/both": service, "a/queue": TARGET}
    assert not list(store.cursor("meta", b"target/", b"target0"))


def test_an_alarms_event_loses_the_functions_arn_to_its_action():
    action = {"alarm": "paging", "function": "pager", "since": 1.5, "event": {"Records": []}}
    with_arn = action | {"event": {"Records": [], "statorFunctionArn": "arn"}}

    store = migrated({"alarm-action/1": record(action), "alarm-action/2": record(with_arn)})

    expected = {"1": action, "2": action | {"function_arn": "arn"}}
    assert dict(Records(store, "alarm-action", print)) == expected


def test_an_attribute_list_without_a_day_counts_as_used_today():
    undated = {"id": 371695775156470, "names": ["colour"], "owner": "administrators"}
    dated = undated | {"used_day": 20787}

    store = migrated({"attribute-list/a": record(undated), "attribute-list/b": record(dated)})

    lists = Records(store, "attribute-list", print)
    assert lists["a"]["used_day"] == pytest.approx(time.time() // 86_400, abs=1)
    assert lists["b"] == dated


def test_unsure_times_move_into_their_timeline():
    line = {"version": 1, "name": "o/l", "table": table.to_json(music()), "days": 7}
    unsure = {"version": 1, "name": "o/l", "spans": [[1, 2, 3]]}
    orphan = {"archive-unsure/o/gone": unsure | {"name": "o/gone"}}

    store = migrated({"archive/lines/o/l": line, "archive-unsure/o/l": unsure} | orphan)

    (timeline,) = ArchiveRecord(store).timelines.values()
    assert (timeline.days, timeline.unsure) == (7, (Unsure(1, 2, 3),))
    assert not list(store.cursor("meta", b"archive-unsure/", b"archive-unsure0"))


@pytest.mark.parametrize(
    "stored, seconds",
    [
        ({"function/f": record(TARGET)}, 5),
        ({"identifiers": 2}, 2),
        ({"identifiers": 2, "archive-interval/default": record({"seconds": 5})}, 5),
    ],
    ids=["without tables", "0.4.0", "0.5.0"],
)
def test_a_cluster_keeps_its_interval_between_bundles(stored, seconds):
    store = migrated(stored)

    assert Interval(None, Records(store, "archive-interval", print)).seconds == seconds


def test_a_young_table_with_an_index_is_checked_at_once():
    now = time.time()
    young = active(table_body(GlobalSecondaryIndexes=[index("all", "g")])).changed(created=now)
    plain = music().changed(created=now)
    tables = {"table/Young": young, "table/Plain": plain.changed(identifier=90)}

    store = migrated({key: table.to_json(described) for key, described in tables.items()})

    ((identifier, stored),) = Records(store, "check", print).items()
    assert int(identifier) == young.identifier
    assert checks.from_json(stored).current.covers(young)


@pytest.mark.parametrize(
    "is_filled, ended, items", [(True, 2.0, 3), (True, None, 3), (False, None, 0)]
)
def test_a_restore_without_positions_keeps_its_counts_or_begins_again(is_filled, ended, items):
    facts = {"items_at_most": 4, "shares": [[2, 207, True], [1, 357, is_filled]]}

    job = migrated_job(RESTORE, facts | {"is_filled": is_filled}, ended)

    assert job.facts.keys() == {"shares", "is_filled"}
    assert copied(job.facts["shares"])["Items"] == items


@pytest.mark.parametrize(
    "facts, etag",
    [({"progress": SHARE}, ""), ({"shares": [SHARE], "etags": {"rows.csv": "18f6"}}, "18f6")],
    ids=["0.1.1", "0.3.0"],
)
def test_an_import_keeps_its_place(facts, etag):
    job = migrated_job(IMPORT, facts)

    assert Progress.of(job) == [Progress(**SHARE, etag=etag)]
    assert job.facts.keys() == {"shares"}


def test_a_requester_without_account_policies_keeps_its_rights():
    policy = (
        '{"Statement":{"Effect":"Allow","Action":"s3:PutObject","Resource":"arn:aws:s3:::a/*"}}'
    )
    principal = ["User", "arn:aws:iam::111122223333:user/ann", "111122223333", "AIDA", None]
    written = {"version": 1, "principal": principal, "context": {}, "policies": [policy]}

    job = migrated_job(EXPORT, {"requester": written | {"boundary": None, "session": None}})

    requester = Requester(job.facts["requester"])
    assert requester.refusal("PutObject", "a", "key") is None
    assert requester.refusal("PutObject", "b", "key")


def test_a_damaged_record_is_left_to_its_reader():
    store = MemoryItemStore()
    store.write([("meta", b"job/restore/one", b"damaged")], sync=True)

    control_records.migrate(store)

    assert store.get_from("meta", b"job/restore/one") == b"damaged"


@pytest.mark.parametrize("claims", [None, {"version": 1, "claims": [[7, 2]], "wary_seconds": 0}])
@pytest.mark.parametrize("archive, is_alone", [("outside", False), ("inside", True), ("pod", True)])
@in_virtual_time
async def test_a_directory_may_be_a_copy_if_its_archive_is_outside(
    claims, archive, is_alone, tmp_path
):
    owner = {"archive/owner": {"version": 1, "owner": "o", "is_lost": False}}
    record = ArchiveRecord(migrated(owner | ({"archive/claims": claims} if claims else {})))
    upgraded = Claims(record, MemoryBucket(), ManualClock())
    if archive != "pod":
        place = tmp_path / "archive" if archive == "inside" else tmp_path.parent / "archive"
        upgraded.home = home_of(tmp_path, StoreSettings(place.as_uri(), tmp_path, tmp_path))

    assert (await upgraded.is_alone(), record.is_shared) == (is_alone, not is_alone)
    assert record.claims == ([(7, 2)] if claims else [])
    await upgraded.take_over()
    upgraded.check_unshared()


def test_a_directory_that_has_never_archived_is_no_copy():
    assert ArchiveRecord(migrated({"function/f": {"version": 1, "record": TARGET}})).home is None
