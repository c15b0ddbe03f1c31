"""The clients of a global table in each Region, and their history for `last_writer_checker.py`.

All write the same few items, and move on to others. So most items are left alone after a handful
of writes, and nothing later covers up what went wrong with them.
"""

from __future__ import annotations

import asyncio
import itertools
from collections import Counter, defaultdict

from simulation.histories.last_writer_checker import Write
from simulation.machines.clocks import EPOCH_SECONDS
from stator_core import errors

TABLE = "Music"
KINDS = {"PutItem": 3, "UpdateItem": 1, "DeleteItem": 2, "TransactWriteItems": 2, "expire": 1}
WRITES_EACH = 4
ITEMS_AT_ONCE = 3
PAUSE_SECONDS = 0.25
AHEAD_SECONDS = 0.06  # After a restart, one process stamps a little ahead of its clock.
REFUSED = (
    errors.ResourceNotFoundException,
    errors.ThrottlingException,
    errors.TransactionCanceledException,
    errors.TransactionConflictException,
)
UNKNOWN = (errors.InternalServerError, errors.ServiceUnavailable)


def key_of(name):
    return {"pk": {"S": str(name)}}


def value_of(item):
    return item["v"]["S"] if item else None


class RegionClients:
    def __init__(self, world):
        self.world = world
        self.writes = defaultdict(list)  # by item
        self.outcomes = Counter()
        self.is_open = False
        self._values = itertools.count()
        self._begun = 0
        self._latest = 0.0
        self._under_way = {}
        self._waiting = []

    def who_waits(self):
        return "".join(
            f"a client of {each.node.name} waits" for each in self._waiting if not each.dead
        )

    def read_clocks(self):
        """The earliest. To be called before and after any of them jumps."""
        nodes = self.world.nodes.values()
        agreed = [n.time for n in nodes if n.time is not n.clock and n.time.known.is_set()]
        shown = [*(n.clock.now() - n.clock.error for n in nodes), *(each.now() for each in agreed)]
        times = [each - EPOCH_SECONDS for each in shown]
        self._latest = max(self._latest, max(times) + AHEAD_SECONDS)
        for write in self._under_way.values():
            write.earliest = min(write.earliest, *times)
        return min(times)

    def excuse(self, region):
        """Its data is gone, with whatever it had told nobody."""
        for write in itertools.chain(*self.writes.values()):
            if write.region == region.name:
                write.region, write.is_kept = f"lost {region.name}", False

    async def keep_writing(self, region):
        chance = self.world.random
        while True:
            await asyncio.sleep(chance.expovariate(1 / PAUSE_SECONDS))
            if self.is_open:
                end = self._begun // WRITES_EACH + ITEMS_AT_ONCE
                names = range(0 if chance.random() < 0.15 else end - ITEMS_AT_ONCE, end)
                (kind,) = chance.choices(list(KINDS), list(KINDS.values()))
                count = 2 if kind == "TransactWriteItems" else 1
                self._waiting.append(region.front.loop)
                await self.write(region, kind, *map(str, chance.sample(names, count)))
                self._waiting.remove(region.front.loop)

    async def write(self, region, kind, *names):
        operation, writes = "PutItem" if kind == "expire" else kind, {}
        for name in names:
            deletes = kind == "DeleteItem" or (len(names) > 1 and self.world.random.random() < 0.3)
            value = None if deletes else f"v{next(self._values)}"
            when = self.world.stamp(), self.read_clocks()
            write = writes[name] = Write(region.name, value, *when, expires=kind == "expire")
            self._under_way[write.began] = write
            self.writes[name].append(write)
        try:
            answer = await region.call(operation, **_body(operation, writes))
        except (*REFUSED, *UNKNOWN) as error:
            self.outcomes[error.name()] += 1
            for name in names if isinstance(error, REFUSED) else ():
                self.writes[name].remove(writes[name])
            return
        self.outcomes[kind] += 1
        self._begun += len(names)
        self.read_clocks()
        for write in writes.values():
            del self._under_way[write.began]
            write.ended, write.latest, write.is_kept = self.world.stamp(), self._latest, True
            write.replaced = value_of(answer.get("Attributes"))


def _body(operation, writes):
    if operation == "TransactWriteItems":
        actions = [{"Put" if w.value else "Delete": _whole(n, w)} for n, w in writes.items()]
        return {"TransactItems": actions}
    ((name, write),) = writes.items()
    if operation != "UpdateItem":
        return _whole(name, write) | {"ReturnValues": "ALL_OLD"}
    return {
        "TableName": TABLE,
        "Key": key_of(name),
        "UpdateExpression": "SET v = :v ADD seen :set REMOVE ends",
        "ExpressionAttributeValues": {":v": {"S": write.value}, ":set": {"SS": [write.value]}},
        "ReturnValues": "ALL_OLD",
    }


def _whole(name, write):
    if write.value is None:
        return {"TableName": TABLE, "Key": key_of(name)}
    ends = {"ends": {"N": str(int(EPOCH_SECONDS) - 3_600)}} if write.expires else {}
    return {"TableName": TABLE, "Item": key_of(name) | {"v": {"S": write.value}} | ends}
