"""The one table that all cases of `disk.py` use: its items, how it is loaded, and its requests.

Items are YCSB's records of 1 KB, which do not compress, in collections of ten. The first item of a
collection has a small vector too. A tenth as many items again are never asked for, and expire.

After a restart the supervisor would at once merge the small partitions of three zones. It merges
none of a table that has a stream, or had one within a day. So the loaded table has a stream, which
is switched off before anything is measured.
"""

from __future__ import annotations

import json
import random
import shutil
import time
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

import ycsb
from cluster_events import TABLE, Zones
from harness.calls import call, until
from harness.partitions import split_evenly
from harness.servers import SIGNER, Server
from harness.workloads import SEED, Request, create_table, fill, key_of

PARTITIONS = 64
COLLECTION = 10
ITEM_BYTES = 1_090
BATCH_KEYS = 100
WRITTEN_MAX = 20_000
VECTOR, DIMENSIONS = "embedding", 16
EXPIRY, LIFE_SECONDS = "ends", 365 * 86_400
DESCRIPTION = "loaded.json"  # written last, so a folder that has it is whole

Json = dict[str, Any]


@dataclass(frozen=True)
class Table:
    """What a loaded folder holds, and requests for items that are drawn evenly from it."""

    items: int  # a multiple of COLLECTION; those that expire are not counted
    expires_at: int

    @classmethod
    def of(cls, items: int) -> Table:
        return cls(items - items % COLLECTION, int(time.time()) + LIFE_SECONDS)

    @property
    def expiring(self) -> range:
        return range(self.items, self.items + self.items // COLLECTION // COLLECTION * COLLECTION)

    @property
    def size_bytes(self) -> int:
        """Of the items. A node's table files are larger: they hold what is left of its logs too."""
        return self.expiring.stop * ITEM_BYTES

    def item(self, number: int, chance: random.Random) -> Json:
        made = ycsb.record(number, chance) | key(number)
        if number >= self.items:
            made[EXPIRY] = {"N": str(self.expires_at)}
        elif number % COLLECTION == 0:
            elements = chance.choices(range(1, 1000), k=DIMENSIONS)
            made[VECTOR] = {"L": [{"N": str(each)} for each in elements]}
        return made

    def eventual_get(self, chance: random.Random) -> Request:
        return "GetItem", {"TableName": TABLE, "Key": key(chance.randrange(self.items))}

    def strong_get(self, chance: random.Random) -> Request:
        return strong_get_of(chance.randrange(self.items))

    def update(self, chance: random.Random) -> Request:
        return ycsb.request(key(chance.randrange(self.items)), 1.0, chance)

    def conditional_put(self, chance: random.Random) -> Request:
        item = self.item(chance.randrange(self.items), chance)
        condition = "attribute_exists(id)"
        return "PutItem", {"TableName": TABLE, "Item": item, "ConditionExpression": condition}

    def query(self, chance: random.Random) -> Request:
        return "Query", {
            "TableName": TABLE,
            "KeyConditionExpression": "id = :id",
            "ExpressionAttributeValues": {":id": key(chance.randrange(self.items))["id"]},
        }

    def batch_get(self, chance: random.Random) -> Request:
        keys = [key(number) for number in chance.sample(range(self.items), BATCH_KEYS)]
        return "BatchGetItem", {"RequestItems": {TABLE: {"Keys": keys}}}

    def scan_page(self, chance: random.Random) -> Request:
        """A whole page, from any key on: a client that parses none of it asks fastest."""
        return "Scan", {"TableName": TABLE, "ExclusiveStartKey": key(chance.randrange(self.items))}

    def check(self, server: Server) -> None:
        """Raise AssertionError unless reads find what was loaded: a miss would read no block."""
        chance = random.Random(SEED)
        assert call(server, "Query", **self.query(chance)[1])["Count"] == COLLECTION
        found = call(server, "BatchGetItem", **self.batch_get(chance)[1])["Responses"][TABLE]
        assert len(found) == BATCH_KEYS


def key(number: int) -> Json:
    collection, place = divmod(number, COLLECTION)
    return {"id": key_of(collection), "at": {"N": str(place)}}


def strong_get_of(number: int) -> Request:
    return "GetItem", {"TableName": TABLE, "Key": key(number), "ConsistentRead": True}


def create(server: Server, zones: int) -> None:
    """Make the table of an empty server. `disk_files.py` fills it."""
    create_table(server.port, SIGNER, TABLE, "at")
    expiry = {"Enabled": True, "AttributeName": EXPIRY}
    call(server, "UpdateTimeToLive", TableName=TABLE, TimeToLiveSpecification=expiry)
    if zones > 1:
        split_evenly(Zones(server), PARTITIONS)
        switch_stream(server, on=True)


def write_some(server: Server, table: Table) -> None:
    """Replace some items by requests, so that Raft's logs and the first level are not empty."""
    chance = random.Random(SEED)
    numbers = chance.sample(range(table.items), min(table.items // 100, WRITTEN_MAX))
    fill(server.port, SIGNER, TABLE, (table.item(each, chance) for each in numbers))


def switch_stream(server: Server, *, on: bool) -> None:
    stream = {"StreamEnabled": on} | ({"StreamViewType": "KEYS_ONLY"} if on else {})
    call(server, "UpdateTable", TableName=TABLE, StreamSpecification=stream)
    until(lambda: call(server, "DescribeTable", TableName=TABLE)["Table"], "TableStatus", "ACTIVE")


def keep(table: Table, data: Path, folder: Path) -> None:
    """Move the data folder of a server that has ended to where `kept` finds it."""
    folder.mkdir(parents=True)
    shutil.move(data, folder / "data")
    (folder / DESCRIPTION).write_text(json.dumps(asdict(table)))


def kept(folder: Path) -> Table | None:
    if not folder.exists():
        return None
    return Table(**json.loads((folder / DESCRIPTION).read_text()))
