"""The table Music with the operations on its destination, and a Kinesis in memory."""

import asyncio
import base64
from dataclasses import replace

import orjson

from stator_core.features.triggers.trigger import Target
from stator_node.engine.storage.records import Records
from stator_node.features.triggers import destinations
from stator_node.features.triggers.targets import kinesis
from stator_node.features.triggers.targets.credentials import KEY_ID, SECRET
from stator_node.features.triggers.targets.posts import Answer, NoAnswer
from support import virtual_hosts
from support.one_node import Node, table_body
from support.small_cluster import SmallCluster
from support.triggers.triggering import MovedClock, Triggering, number_of

ARN = "arn:aws:kinesis:us-east-1:111122223333:stream/changes"
TARGET = Target("http://kinesis", "kinesis", headers={KEY_ID: "id", SECRET: "s"})
THROTTLED = {"ErrorCode": "ProvisionedThroughputExceededException", "ErrorMessage": "Slow down"}


class Kinesis:
    """A `Call`. It has the stream `changes`, and refuses once each record in `throttled`.

    It also refuses a record while `is_full(number)`. `times` are those of its PutRecords.
    """

    def __init__(self):
        self.is_away, self.throttled, self.taken, self.keys = False, set(), [], []
        self.is_full, self.times = lambda _: False, []

    async def __call__(self, definition, event, _confirm=None):
        signing = replace(definition, target=TARGET)
        try:
            return await kinesis.send(self.post, signing, event)
        except NoAnswer as error:
            return error.failure()

    async def post(self, _target, body, _headers):
        asked = orjson.loads(body)
        if self.is_away:
            raise NoAnswer("The target cannot be reached", is_away=True)
        if asked["StreamName"] != "changes":
            return Answer(400, {}, b'{"__type":"ResourceNotFoundException","message":"No stream"}')
        answer = {"StreamDescriptionSummary": {}, "Records": []}
        self.times += [asyncio.get_running_loop().time()] * ("Records" in asked)
        for entry in asked.get("Records", ()):
            record = orjson.loads(base64.b64decode(entry["Data"]))
            is_throttled = number_of(record) in self.throttled or self.is_full(number_of(record))
            answer["Records"].append(THROTTLED if is_throttled else {"SequenceNumber": "1"})
            self.throttled.discard(number_of(record))
            if not is_throttled:
                self.taken.append(record)
                self.keys.append(entry["PartitionKey"])
        return Answer(200, {}, orjson.dumps(answer))

    @property
    def numbers(self):
        return [*map(number_of, self.taken)]


class Music(Triggering):
    """Its table has no stream."""

    target = TARGET

    async def start(self):
        await super().start()
        destinations.Destinations(self.role, self.kept, lambda: self.target)

    async def make_music(self):
        await self.call("CreateTable", **table_body())
        await self.until(lambda: self.table.status == "ACTIVE")

    def ask(self, verb, arn=ARN, **more):
        body = {"TableName": "Music", "StreamArn": arn, **more}
        return orjson.loads(self.role.operations[f"{verb}KinesisStreamingDestination"](body, None))

    @property
    def listed(self):
        return self.ask("Describe")["KinesisDataStreamDestinations"]

    async def is_(self, status, seconds=20):
        await self.until(lambda: self.listed[0]["DestinationStatus"] == status, seconds)
        return self.listed[0].get("DestinationStatusDescription")

    async def enable(self):
        self.ask("Enable")
        await self.is_("ACTIVE")
        (self.trigger,) = self.service.triggers.values()

    @property
    def stored(self):
        return Records(self.process.store, destinations.KIND, None)


def story_of(story, *, is_cluster=False):
    async def tell(music):
        await music.start()
        await music.make_music()
        await story(music)
        await music.role.stop()

    async def main():
        if not is_cluster:
            return await tell(Music(Node(clock=MovedClock()), Kinesis()))
        music = Music(SmallCluster(), Kinesis())
        for pod in music.process.pods:
            pod.call = music.function
        async with music.process:
            return await tell(music)

    def test():
        virtual_hosts.run(main())

    return test
