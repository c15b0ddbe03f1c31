"""StatorDescribePool: what is wrong comes first, and neither size nor cost grows with who asks."""

import asyncio
import json
from contextlib import closing
from dataclasses import replace

import pytest

from stator_core.engine.partitions.descriptor import Role
from stator_core.errors import DynamoDBError
from stator_node.features.monitoring.pool_overview import PAGE, REST_SECONDS_MIN, SLICE
from support.blackbox import Connection
from support.deleted_tables.kept_tables import kept
from support.monitoring.surveyed_pool import SurveyedPool


def described(pool, **members):
    return json.loads(asyncio.run(pool.answer(**members)))


def test_a_whole_pool_is_summed_up():
    told = described(SurveyedPool(tables=2, partitions=3))

    assert (told["TableCount"], told["PartitionCount"], told["SizeBytes"]) == (2, 6, 6_000)
    assert (told["TroubledCount"], told["Troubled"]) == (0, [])
    assert [it["Leads"] for it in told["Nodes"]] == [6, 0, 0]
    assert [it["OperationsPerSecond"] for it in told["Tables"]] == [303, 312]
    hottest = told["Hottest"][0]
    assert hottest["PartitionId"] == 105
    assert [(it["Leads"], it["Lag"]) for it in hottest["Replicas"]] == [
        (True, 0),
        (False, 1),
        (False, 2),
    ]


def test_deleted_tables_are_counted_apart_though_they_share_a_name_or_missed_their_deletion():
    pool = SurveyedPool(tables=2, partitions=1)
    table = pool.view.nodes["z1-0"].replicas[101].table
    for identifier in (2, 3):
        pool.catalog.save_deleted(kept(table.changed(identifier=identifier)))

    told = described(pool)

    assert (told["TableCount"], told["DeletedTableCount"]) == (1, 2)


def test_what_a_cut_off_pod_said_does_not_count_and_the_worst_is_first():
    pool = SurveyedPool(tables=1, partitions=3, pods=3)
    pool.links.down |= {"z2-1", "z1-2"}
    moving = pool.view.nodes["z1-0"].replicas[102]
    members = moving.descriptor.replicas
    learner = replace(members[2], replica_id=9, node_id="z3-1", role=Role.LEARNER)
    pool.hold(
        moving.table, replace(moving.descriptor, replicas=(*members, learner), next_replica_id=10)
    )

    told = described(pool)

    assert [(it["PartitionId"], it["State"]) for it in told["Troubled"]] == [
        *((101, "NO_LEADER"), (100, "LACKS_COPY"), (102, "MOVING"))
    ]
    assert [it["Lag"] is None for it in told["Troubled"][1]["Replicas"]] == [False, True, False]
    assert not any(it["Leads"] for it in told["Troubled"][0]["Replicas"])
    assert [(it["NodeId"], it["Leads"]) for it in told["Nodes"][:2]] == [("z1-2", 0), ("z2-1", 0)]


def test_a_table_that_is_being_deleted_is_no_trouble():
    pool = SurveyedPool(tables=1, partitions=1)
    pool.names.clear()
    pool.view.nodes["z1-0"].replicas.clear()

    assert described(pool)["Troubled"] == []


def test_a_kept_index_does_not_count_for_the_next_table_of_its_name():
    pool = SurveyedPool(tables=1, partitions=1)
    living = pool.view.nodes["z1-0"].replicas[100]
    index = replace(living.descriptor, partition_id=7, table_name="table-00/ByYear")
    pool.hold(living.table.changed(status="DELETED"), index)

    counts = {each["TableName"]: each["PartitionCount"] for each in described(pool)["Tables"]}

    assert counts == {"table-00": 1, "table-00 (deleted)": 1}


def test_a_table_s_partitions_come_in_pages_by_hash():
    pool = SurveyedPool(tables=2, partitions=PAGE + 1)

    first = described(pool, TableName="table-00")
    last = described(pool, TableName="table-00", Offset=first["NextOffset"])

    found = [it["PartitionId"] for it in first["Partitions"] + last["Partitions"]]
    assert (found, "NextOffset" in last) == (list(range(100, 101 + PAGE)), False)
    assert described(pool, TableName="none")["Partitions"] == []


@pytest.mark.parametrize("members", [{"Offset": -1}, {"Offset": "1"}, {"TableName": 1}])
def test_wrong_members_are_refused(members):
    with pytest.raises(DynamoDBError):
        described(SurveyedPool(1, 1), **members)


def test_all_who_ask_share_one_survey_until_it_is_old():
    pool = SurveyedPool(tables=1, partitions=1)
    before = described(pool)
    pool.links.down.add("z2-0")

    assert described(pool) == before
    pool.clock.advance(REST_SECONDS_MIN)
    assert described(pool)["States"]["LACKS_COPY"] == 1


@pytest.mark.long
def test_twenty_thousand_partitions_without_a_zone_make_a_small_answer_in_many_turns():
    pool = SurveyedPool(tables=2_500, partitions=8, pods=33)
    pool.links.down |= {f"z2-{number}" for number in range(33)}

    async def run():
        asking, turns = asyncio.gather(*(pool.answer() for _ in range(100))), 0
        while not asking.done():
            await asyncio.sleep(0)
            turns += 1
        return asking.result(), turns

    answers, turns = asyncio.run(run())

    assert json.loads(answers[0])["States"]["LACKS_COPY"] == 20_000
    assert len(answers[0]) < 64 * 2**10
    assert 20_000 / SLICE < turns < 1_000, "one survey, in slices"


@pytest.mark.long
def test_it_is_on_record_like_other_reads(start_stator, tmp_path):
    server = start_stator(f"--audit={tmp_path / 'audit'}")

    with closing(Connection(server.url)) as connection:
        assert connection.call("StatorDescribePool", {"TableName": "Art"}).body == {
            "Replicated": False,
            "Problems": [],
        }
    server.stop()

    records = map(json.loads, (tmp_path / "audit").read_text().splitlines())
    (record,) = (each for each in records if each["eventName"] == "StatorDescribePool")
    assert (record["readOnly"], record["requestParameters"]) == (True, {"tableName": "Art"})
