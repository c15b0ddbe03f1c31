"""The descriptor: stored and read back without loss, and closed to versions it does not know."""

from __future__ import annotations

from dataclasses import asdict, fields
from pathlib import Path
from typing import Any

import orjson
import pytest

from stator_core.model.tables.deletion import Deletion, Undeletion
from stator_core.model.tables.history import InsightUpdate, LimitedChange, PolicyDeletion
from stator_core.model.tables.replication import Lack, Mark, Peer, Replication
from stator_core.model.tables.table import (
    Fill,
    Insight,
    Table,
    TableTrigger,
    TimeToLive,
    from_json,
    to_json,
)
from support.table_bodies import (
    NOW,
    UNITS,
    active,
    attributes,
    create_body,
    created,
    index,
    new_index,
    provisioned_body,
    ranged_body,
    updated,
)

POLICY = '{"Statement":{"Effect":"Deny","Principal":"*","Action":"*","Resource":"*"}}'
FULL = ranged_body(
    LocalSecondaryIndexes=[index("local", "pk", "a")],
    GlobalSecondaryIndexes=[
        index(
            "by-b",
            "b",
            "a",
            Projection={"ProjectionType": "INCLUDE", "NonKeyAttributes": ["x"]},
            OnDemandThroughput={"MaxReadRequestUnits": 1},
            WarmThroughput={"ReadUnitsPerSecond": 13_000},
        )
    ],
    StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"},
    SSESpecification={"Enabled": True, "SSEType": "KMS", "KMSMasterKeyId": "k"},
    TableClass="STANDARD_INFREQUENT_ACCESS",
    DeletionProtectionEnabled=True,
    OnDemandThroughput={"MaxWriteRequestUnits": 2},
    WarmThroughput={"WriteUnitsPerSecond": 5_000},
    Tags=[{"Key": "team", "Value": "x"}],
    ResourcePolicy=POLICY,
)


def stored_and_read(table: Table) -> Table:
    stored: dict[str, Any] = orjson.loads(orjson.dumps(to_json(table)))
    return from_json(stored)


@pytest.mark.parametrize(
    "table",
    [
        active(create_body()),
        created(FULL),
        active(FULL).changed(key_name=""),
        active(FULL).changed(key_name="k"),
        active(FULL).changed(time_to_live=TimeToLive("expires", "ENABLED", NOW)),
        updated(
            active(provisioned_body()), ProvisionedThroughput={**UNITS, "ReadCapacityUnits": 9}
        ),
        updated(active(create_body()), **new_index("by-a", "a")),
    ],
)
def test_a_descriptor_is_read_back_as_it_was_stored(table: Table) -> None:
    read = stored_and_read(table)

    assert read == table
    assert read.indexes == table.indexes
    assert (read.hash_key, read.key_attributes) == (table.hash_key, table.key_attributes)


def test_a_full_descriptor_leaves_no_field_at_its_default() -> None:
    """The round trip above proves something only of what is set."""
    table = active(FULL).changed(
        time_to_live=TimeToLive("expires", "ENABLED", NOW),
        table_class_updated=NOW,
        change_under_way="STREAM",
        stream_tags=(("of", "stream"),),
        archive_timeline="owner/line",
        recovery_days=7,
        fill=Fill({"RestoreInProgress": True}),
        replication=Replication("west", (Peer("east", "e:1", "id"),), is_closed=True),
        parted="Alone",
        is_provisional=True,
        key_name="",
        marks={"Incomplete": Mark("east", 1.5)},
        ended_lacks=(Lack("Filling", "east", 1.5, passes=True, until=2.5),),
        owner="red",
        has_guard=True,
        has_quota_mark=True,
        replaces="former-id",
        inherited_lineage_id="first-id",
        barred_name="Ledger",
        letters_of="source-id",
        limited_changes=(LimitedChange("class", 1.5),),
        policy_deletions=(PolicyDeletion(None, 7),),
        insight_updates=(InsightUpdate(1, "THROTTLED_KEYS", 1.5),),
        insights=(Insight(1, "THROTTLED_KEYS", 5),),
        triggers=(TableTrigger("uuid", "label", 5),),
        deletion=Deletion(NOW, "REQUESTED", "DeleteTable"),
        undeletion=Undeletion(1, "id"),
    )
    plain = active(create_body(AttributeDefinitions=attributes(pk="S")))
    same = {
        one.name
        for one in fields(Table)
        if one.compare and getattr(table, one.name) == getattr(plain, one.name)
    }

    assert same == {
        "name",
        "identifier",
        "table_id",
        "arn",
        "created",
        "status",
        "billing_mode",
        "last_update_to_pay_per_request",
        "throughput",
    }
    assert stored_and_read(table) == table


def test_a_descriptor_of_another_version_is_refused() -> None:
    stored = {**to_json(active(create_body())), "descriptor_version": 3}

    with pytest.raises(ValueError, match="version 3, and this code reads 2: use the newer release"):
        from_json(stored)


def test_a_field_added_later_may_be_missing_in_what_was_stored() -> None:
    stored = to_json(active(create_body()))
    del stored["change_under_way"]

    assert from_json(stored).change_under_way is None


def test_members_that_it_does_not_know_outlive_a_change() -> None:
    stored = to_json(active(FULL))
    for members in (stored, stored["stream"], stored["global_indexes"][0]["throughput"]):
        members["later"] = 1

    assert to_json(from_json(stored).changed(status="UPDATING")) == stored | {"status": "UPDATING"}


def test_the_stored_form_never_changes() -> None:
    """A field may be added, with a default. Any other change needs a version and a converter."""
    stored = orjson.loads((Path(__file__).parent / "descriptor.json").read_bytes())

    assert to_json(from_json(stored)) == stored
    assert "_unknown" not in repr(asdict(from_json(stored))).replace("'_unknown': None", "")


def test_indexes_are_found_by_name() -> None:
    table = active(FULL)

    assert [one.name for one in table.indexes] == ["local", "by-b"]
    assert table.index("local") == table.local_indexes[0]
    assert table.index("ghost") is None
    assert (table.local_indexes[0].is_global, table.global_indexes[0].is_global) == (False, True)
