"""Descriptors as the releases wrote them become today's, with every field in its place."""

import copy
from pathlib import Path

import orjson

from stator_core.model.tables.deletion import Deletion, FormerTable, Undeletion
from stator_core.model.tables.history import InsightUpdate, LimitedChange, PolicyDeletion
from stator_core.model.tables.replication import Mark, Peer, Replication
from stator_core.model.tables.table import (
    Fill,
    Index,
    IndexProjection,
    Insight,
    KeyAttribute,
    KeySchema,
    ResourcePolicy,
    StreamSpecification,
    Table,
    TableTrigger,
    VectorDefinition,
    from_json,
    to_json,
)

KEY = KeyAttribute("k", "S")
PLAIN = Table("Music", 1, "id", "arn", KeySchema((KEY,)), (KEY,), 1.5, "ACTIVE").changed(
    stream=StreamSpecification(True, "NEW_IMAGE"), latest_stream_label="label"
)


def written_by(release):
    return orjson.loads((Path(__file__).parent / f"records/table-{release}.json").read_bytes())


def test_a_table_of_0_1_0_gets_no_policy_and_keeps_no_unknown_member():
    assert to_json(from_json(written_by("0.1.0"))) == to_json(PLAIN.changed(revision=400_000_000))


def test_each_disguise_of_0_5_0_becomes_a_field():
    stored = written_by("0.5.0")
    untouched, vector = copy.deepcopy(stored), VectorDefinition("v", 3, "COSINE", (KEY,), "k")
    index = Index("near", "GLOBAL", 2, PLAIN.key_schema, IndexProjection("ALL"), vector=vector)
    expected = PLAIN.changed(
        global_indexes=(index,),
        stream=StreamSpecification(True, "NEW_IMAGE", has_dated_shard_ids=True),
        key_name="",
        tags=(("a", "1"),),
        stream_tags=(("a", "2"),),
        policies=(ResourcePolicy("{}", "7"),),
        revision=400_000_012,
        fill=Fill(defers_indexes=True),
        archive_timeline="owner/line",
        recovery_days=7,
        replication=Replication("west", (Peer("east", "e:1", "id"),), agreed={"own": "w"}),
        parted="Alone",
        marks={"Separated": Mark("east and south", 6.0), "Parted": Mark("west", 7.0)},
        has_guard=True,
        has_quota_mark=True,
        limited_changes=(LimitedChange("class", 1.0),),
        policy_deletions=(PolicyDeletion(None, 8), PolicyDeletion("label", 9)),
        insight_updates=(InsightUpdate(1, "THROTTLED_KEYS", 5.0),),
        insights=(Insight(1, "THROTTLED_KEYS", 5),),
        triggers=(TableTrigger("uuid", "label", 5),),
        deletion=Deletion(8.0, "REQUESTED", "DeleteTable"),
        undeletion=Undeletion(1, "first", (FormerTable("Old", "first", "", 9.0),)),
    )

    assert to_json(from_json(stored)) == to_json(expected)
    assert stored == untouched


def test_a_table_that_waited_for_its_regions_waits_no_more():
    stored = written_by("0.5.0")
    history = orjson.dumps([["Unconfirmed west", 5.0], ["Parted west", 7.0]]).decode()
    stored["tags"] = [["aws:history", history]]

    assert from_json(stored).marks == {"Parted": Mark("west", 7.0)}


def test_a_deletion_that_has_lost_a_peer_still_knows_it():
    facts = {"missed:own": [7000, "own", ["south", "west"]], "missed:other": [9, "", ["north"]]}
    replication = {"region": "east", "agreed": {"own": "own", "facts": facts}}
    under_way = written_by("0.5.0") | {"tags": [["aws:replication", orjson.dumps(replication)]]}
    cancelled = written_by("0.5.0") | {"tags": [["aws:history", '[["NotDeleted west", 8.0]]']]}

    assert from_json(under_way).marks == {"LostCopy": Mark("south and west", 7.0)}
    assert from_json(cancelled).marks["LostCopy"] == Mark("west", 8.0)


def test_the_tag_of_dated_shards_holds_only_for_the_stream_that_it_names():
    table = from_json(written_by("0.5.0") | {"latest_stream_label": "later"})

    assert not table.stream.has_dated_shard_ids


def test_the_descriptions_of_a_release_keep_their_order():
    def revision(access, status, kept_until=None):
        stored = written_by("0.5.0") | {"status": status, "resource_policy": f"aws:access {access}"}
        deletion = {"time": 1.0, "cause": "REQUESTED", "reason": "", "kept_until": kept_until}
        stored["tags"] = [["aws:deletion", orjson.dumps(deletion).decode()]]
        return from_json(stored).revision

    steps = (1, "ACTIVE"), (1, "DELETING"), (1, "DELETED", 9.0), (1, "DELETED"), (2, "ACTIVE")

    revisions = [revision(*step) for step in steps]

    assert revisions == sorted(set(revisions))


def test_the_tables_of_one_name_keep_their_order_whatever_their_access():
    def revision(identifier, access=1, undeleted_as=None):
        members = {"identifier": identifier, "resource_policy": f"aws:access {access}", "tags": []}
        if undeleted_as:
            undeletion = {"count": 1, "first_table_id": "first", "name_order": undeleted_as}
            members["tags"] = [["aws:undeletion", orjson.dumps(undeletion).decode()]]
        return from_json(written_by("0.5.0") | members).revision

    assert revision(1, access=10**17) < revision(2) < revision(1, undeleted_as=3) < revision(4)
