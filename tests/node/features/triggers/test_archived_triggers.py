"""What the restore of a pool brings back of triggers, in virtual time."""

import asyncio

import orjson

from stator_core.features.triggers import dead_letters
from stator_core.features.triggers.attempts import GivenUp
from stator_core.features.triggers.records import Record
from stator_node.features.triggers import archived_triggers, destinations
from stator_node.migrations.archived_kinds import EARLIER_KINDS
from support import virtual_hosts
from support.one_node import Node
from support.triggers.kinesis_destination import ARN, TARGET, Kinesis
from support.triggers.triggering import Function, MovedClock, Triggering, poisoned

LETTERS = dead_letters.table_name("Music")
NAMED = {"TableName": "Music", "StreamArn": ARN}


class Pool(Triggering):
    def __init__(self):
        self.handling, self.kinesis = Function(), Kinesis()
        super().__init__(Node(clock=MovedClock()), self._call)

    def _call(self, definition, *rest):
        return (self.kinesis if definition.function == ARN else self.handling)(definition, *rest)

    async def start(self):
        await super().start()
        made = destinations.Destinations(self.role, self.kept, lambda: TARGET)
        archived_triggers.ArchivedTriggers(self.role, self.service, made)
        return self

    def offered(self):
        kinds = self.role.archived.items()
        return orjson.loads(orjson.dumps({kind: each.offer() for kind, each in kinds}))

    async def destinations(self):
        answer = self.role.operations["DescribeKinesisStreamingDestination"](NAMED, None)
        return orjson.loads(answer)["KinesisDataStreamDestinations"]


async def lost_pool():
    """What it has offered, and its mapping."""
    old = await Pool().start()
    await old.make_music()
    of_object = await old.add()
    await old.change(owner="shop/mail", function="shop/mail")
    mapping = await old.map(BatchSize=7, MaximumRetryAttempts=0, Tags={"team": "a"})
    old.role.operations["EnableKinesisStreamingDestination"](NAMED, None)
    old.handling.handler = poisoned(1)
    await old.put(1)
    await old.until(lambda: old.status.counts["DeadLetters"])
    offered = old.offered()
    await old.put(2)
    await asyncio.sleep(70)
    assert old.offered() == offered and of_object.uuid not in str(offered)
    await old.role.stop()
    return offered, mapping


def test_they_come_back_disabled_and_a_mapping_misses_no_write_of_the_new_pool():
    async def main():
        (offered, before), new = await lost_pool(), await Pool().start()
        assert new.role.archived["triggers"].count(offered["triggers"]) == {
            "disabled mappings": 1,
            "disabled Kinesis destinations": 1,
        }
        for kind, records in offered.items():
            new.role.archived[kind].restore(records)
        await new.restart()
        await new.make_music()
        await new.put(3)
        await asyncio.sleep(5)

        (after,) = (await new.ask("lambda:ListEventSourceMappings"))["EventSourceMappings"]
        assert {name: it for name, it in after.items() if it != before[name]} == {
            "EventSourceArn": f"{new.table.arn}/stream/{new.table.latest_stream_label}",
            "StartingPosition": "TRIM_HORIZON",
            "State": "Disabled",
            "LastModified": after["LastModified"],
        }
        ended = {"StreamArn": ARN, "DestinationStatus": "DISABLED"}
        why = {"DestinationStatusDescription": destinations.RESTORED}
        assert await new.destinations() == [ended | why]
        assert new.handling.events == new.kinesis.taken == []

        new.handling.handler = poisoned(4)
        await new.ask("lambda:UpdateEventSourceMapping", UUID=after["UUID"], Enabled=True)
        await new.until(lambda: new.handling.numbers == [3])
        await new.put(4)
        await new.until(lambda: new.service.statuses[after["UUID"]].counts["DeadLetters"])

        new.role.archived["triggers"].restore(offered["triggers"])
        await asyncio.sleep(5)
        assert new.service.triggers[after["UUID"]].is_enabled
        await new.role.stop()

    virtual_hosts.run(main())


def test_the_archived_record_is_of_version_1_and_a_later_one_is_passed_over():
    async def main():
        (offered, _), new = await lost_pool(), await Pool().start()
        record = offered["triggers"]["Music"]
        assert (record["version"], [*record]) == (1, ["version", "mappings", "destinations"])

        await new.make_music()
        new.role.archived["triggers"].restore({"Music": record | {"version": 2}})
        await asyncio.sleep(5)

        assert not new.service.triggers and not await new.destinations()
        await new.role.stop()

    virtual_hosts.run(main())


def test_the_dead_letters_in_an_archive_of_0_5_0_are_read_and_take_no_more():
    async def main():
        new = await Pool().start()
        await new.make_music()
        await new.call("CreateTable", **dead_letters.definition("Music"))
        await new.add(retries=0)
        await asyncio.sleep(2)
        old = GivenUp([Record(0, "", "1", "id", b"{}")], "Why", 1, None)
        await new.kept.dead_letters.put(LETTERS, new.trigger.uuid, old)

        letters, archived = new.process.catalog.tables[LETTERS], {LETTERS: {"version": 1}}
        new.role.life.save(EARLIER_KINDS["dead-letters"].completed(archived, letters))
        new.handling.handler = poisoned(1)
        await new.put(1)
        await new.until(lambda: new.status.counts["DeadLetters"])

        assert len((await new.letters())[0]) == 2
        assert (await new.call("Scan", TableName=LETTERS))["Count"] == 1
        await new.role.stop()

    virtual_hosts.run(main())


def test_the_mappings_of_two_aliases_both_come_back():
    async def main():
        old, new = await Pool().start(), await Pool().start()
        await old.make_music()
        uuids = {(await old.map(FunctionName=name))["UUID"] for name in ("f:blue", "f:green")}
        new.role.archived["triggers"].restore(old.offered()["triggers"])
        await new.make_music()
        await new.until(lambda: new.service.triggers.keys() == uuids)
        await old.role.stop()
        await new.role.stop()

    virtual_hosts.run(main())
