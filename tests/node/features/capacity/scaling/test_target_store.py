"""Targets and activities on the disk."""

import asyncio

import orjson
import pytest

from stator_core.errors import DynamoDBError
from stator_core.features.capacity.scaling.targets import (
    Action,
    Activity,
    Change,
    Plan,
    Policy,
    Target,
    Tracking,
)
from stator_core.model.formats import item_format
from stator_node.features.capacity.scaling import target_store
from stator_node.features.capacity.scaling.target_store import ACTIVITY_SECONDS
from support.capacity.scaling import INDEX_WRITES, READS, WRITES, crashed, music
from support.virtual_time import run

TARGET = Target(
    *(INDEX_WRITES, "id", "west", "1", 1.5, 2, 30),
    policy=Policy(Tracking("p", 70.0, 60), "pid", 2.5),
    actions=(Action(Plan("a", "rate(1 day)", "UTC", 4), 3.5, 3.5, None, 4.5),),
    tags=(("k", "v"),),
    under_way=Change(5, 9, "why", True, 5.5),
    wished={"MinCapacity": 2, "MaxCapacity": 30},
)
ACTIVITY = Activity(INDEX_WRITES, "aid", "what", "why", 1.5, 1.8e9, "Failed", "how")
GOLDEN = {
    b"scaling/activity/0000000000000001": b'{"version":1,"record":{"key":["Music","by-a","write"],'
    b'"identifier":"aid","description":"what","cause":"why","started":1.5,"ended":1800000000.0,'
    b'"status":"Failed","message":"how"}}',
    b"scaling/target/Music/by-a/write": b'{"version":1,"record":{"key":["Music","by-a","write"],'
    b'"identifier":"id","region":"west","account":"1","created":1.5,"minimum":2,"maximum":30,'
    b'"in_suspended":false,"out_suspended":false,"schedules_suspended":false,"policy":{"tracking":'
    b'{"name":"p","percent":70.0,"in_cooldown":60,"out_cooldown":null,"never_in":null},'
    b'"identifier":"pid","created":2.5},"actions":[{"plan":{"name":"a","schedule":"rate(1 day)",'
    b'"zone":"UTC","minimum":4,"maximum":null,"start":null,"end":null},"created":3.5,"first":3.5,'
    b'"due":null,"reckoned":4.5}],"tags":[["k","v"]],"is_owed":true,"scaled_in":null,'
    b'"scaled_out":null,"under_way":{"before":5,"units":9,"cause":"why","by_policy":true,'
    b'"started":5.5},"wished":{"MinCapacity":2,"MaxCapacity":30}}}',
}


def stored(scaling):
    found = scaling.node.store.cursor("meta", b"scaling/", b"scaling0")
    return {key: bytes(item_format.payload_of(key, value)) for key, value in found}


def test_the_stored_bytes_are_pinned_and_outlive_a_power_cut():
    async def main():
        scaling = await music()
        await scaling.stop()
        scaling.book.keep(INDEX_WRITES, TARGET, [ACTIVITY])
        assert stored(scaling) == GOLDEN

        target_store = (await crashed(scaling)).book
        assert (list(target_store.targets()), list(target_store.activities())) == (
            [TARGET],
            [(1, ACTIVITY)],
        )

    run(main())


def test_a_target_that_was_taken_away_stays_away():
    async def main():
        scaling = await music()
        scaling.track(READS)
        scaling.call("DeregisterScalableTarget", READS)

        assert list((await crashed(scaling)).book.targets()) == []

    run(main())


def test_activities_go_after_six_weeks_and_are_bounded_in_number(monkeypatch):
    monkeypatch.setattr(target_store, "ACTIVITIES_MAX", most := 300)

    async def main():
        scaling = await music()
        scaling.book.keep(INDEX_WRITES, None, [ACTIVITY] * most)
        scaling.book.keep(INDEX_WRITES, None, [ACTIVITY] * 2)
        assert [number for number, _ in scaling.book.activities()][:: most - 1] == [3, most + 2]

        scaling.node.clock.skew = ACTIVITY_SECONDS
        assert scaling.told() == []
        scaling.register(WRITES, 7)
        await asyncio.sleep(3)
        kept = [orjson.loads(each)["record"]["key"] for each in stored(scaling).values()]
        assert kept == [["Music", "", "write"]] * 2

    run(main())


def test_a_change_that_the_disk_refuses_is_not_answered_or_shown():
    async def main():
        scaling = await music()
        scaling.node.store.fail_with = "No space left on device"
        with pytest.raises(DynamoDBError) as caught:
            scaling.register(WRITES)

        assert (caught.value.http_status, list(scaling.book.targets())) == (500, [])

    run(main())
