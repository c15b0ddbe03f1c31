"""One real storage pod, whose peers are played by the test. It costs a tenth of a `SmallCluster`.

The pod n1 has replica 1 of partition 1, which is all of the table Music. Replica 2 grants every
vote and acknowledges every message while `is_answering`. Replica 3 never speaks.
"""

from __future__ import annotations

import asyncio
import functools
import inspect
import itertools

import orjson

from stator_core.engine.partitions.changes import split_body
from stator_core.engine.partitions.state import PartitionState
from stator_core.model.formats.entry_format import EntryKind
from stator_core.model.keys import keys
from stator_core.model.keys.key_format import hash_of
from stator_core.raft import messages
from stator_core.raft.settings import Settings
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.transport.frame_format import Status
from support import virtual_hosts
from support.engine.scripted_links import LoopClock, music, partition
from support.small_cluster import Pod

HALF = 1 << 63
TABLE = music()
STATE = PartitionState(partition(TABLE), TABLE)
# A lease lasts 20 ms, and its leader leads for a second without hearing anybody.
SETTINGS = Settings(heartbeat_interval=10, clock_drift_max=980, quiesce_after=0)
LEASE_SECONDS = SETTINGS.lease_duration / 1000


def stored_key(name):
    return keys.item_key(TABLE, {"pk": {"S": name}})


NAMES = (str(number) for number in itertools.count())
LOW = next(name for name in NAMES if hash_of(stored_key(name)) < HALF)
HIGH = next(name for name in NAMES if hash_of(stored_key(name)) >= HALF)


class LonePod(Pod):
    def __init__(self):
        super().__init__("n1", "z1", LoopClock(), settings=SETTINGS)
        self.is_answering, self.sent, self._unanswered, self._syncs = True, [], [], None

    async def start(self):
        await super().start()
        self.host = self.node.host
        self.host.send = self._send

    @property
    def hosted(self):
        return self.partitions[1]

    async def lead(self):
        self.host.campaign(self.hosted)
        await settled()
        assert self.hosted.may_write

    async def split(self):
        """Partition 2 gets the upper half, and is led here too."""
        self.hosted.propose_change(EntryKind.SPLIT, split_body(HALF, 2))
        await asyncio.sleep(0.05)
        assert self.partitions[2].may_write

    def receive(self, message, partition_id=1):
        hosted = self.partitions[partition_id]
        self.host.guard(hosted, hosted.step, message)

    def depose(self):
        self.receive(messages.Heartbeat(3, 1, self.hosted.raft.term + 1, 0, 0))

    async def answer_again(self):
        self.is_answering, waiting, self._unanswered = True, self._unanswered, []
        for hosted, message in waiting:
            self._send(hosted, message)
        await settled()

    def hold_syncs(self):
        """Nothing more becomes durable until `release_syncs`."""
        self._syncs = []
        self.host.sync.append = lambda *batch: self._syncs.append(batch)

    async def release_syncs(self):
        del self.host.sync.append
        for batch in self._syncs:
            self.host.sync.append(*batch)
        await settled()

    def ask(self, code, body, partition_id=1, flags=0):
        """The Pending of an answer."""
        data = body if isinstance(body, bytes) else orjson.dumps(body)
        return self.node.requests.own(partition_id, code, flags, data)

    def put(self, name=LOW, partition_id=1, **members):
        body = {"TableName": "Music", "Item": {"pk": {"S": name}}, **members}
        return self.ask(OperationCode.PUT_ITEM, body, partition_id)

    def get(self, name=LOW, partition_id=1, flags=0):
        body = {"TableName": "Music", "Key": {"pk": {"S": name}}, "ConsistentRead": not flags}
        return self.ask(OperationCode.GET_ITEM, body, partition_id, flags)

    def _send(self, hosted, message):
        self.sent.append(message)
        if message.receiver == 2 and not self.is_answering:
            self._unanswered.append((hosted, message))
        elif message.receiver == 2 and (answer := _answer_to(message)):
            self.host.loop.call_soon(self.host.guard, hosted, hosted.step, answer)


def _answer_to(message):
    back = message.receiver, message.sender, message.term
    match message:
        case messages.RequestVote():
            return messages.RequestVoteResponse(*back, True, message.pre_vote)
        case messages.AppendEntries():
            last = message.previous_log_index + len(message.entries)
            return messages.AppendEntriesResponse(*back, True, last, message.send_time)
        case messages.Heartbeat():
            return messages.HeartbeatResponse(*back, message.send_time, message.read_context)
    return None


async def settled():
    """Let the pod do all that needs no timer."""
    await asyncio.sleep(0.012)


def status(answer) -> Status | None:
    """That of a request, or None while it waits."""
    return answer.result().status if answer.done else None


def on_lone_pod(test):
    """Runs a test in virtual time, with a pod that leads as its first argument."""

    async def run(**fixtures):
        await (pod := LonePod()).start()
        try:
            pod.host.lifecycle.create(STATE, lambda: None)
            await settled()
            await pod.lead()
            await test(pod, **fixtures)
        finally:
            await pod.kill()

    @functools.wraps(test)
    def outer(**fixtures):
        virtual_hosts.run(run(**fixtures))

    outer.__signature__ = inspect.Signature([*inspect.signature(test).parameters.values()][1:])
    return outer


def answer_with(pod, code, operation):
    """Replace an operation by one that is given the key guard."""
    _, operations, guard, _ = pod.node.items._of(pod.hosted)
    operations[code] = lambda _: operation(guard) or b""
