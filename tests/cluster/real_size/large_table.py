"""A table whose items follow from their numbers, so that all can be compared without a copy."""

import contextlib
import hashlib
import itertools
import random
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import orjson

from cluster.zoned_pool import ADMINISTRATOR, PATIENCE_SECONDS, together, until
from support.api.stream_reader import StreamReader
from support.blackbox import Connection
from support.table_bodies import attributes, index

NAME, INDEX, PREFIX = "Large", "by-group", "item-"
SIZES = (*[1_000] * 8, *[4_000] * 4, *[16_000] * 4, *[100_000] * 3, 300_000)
MEAN_ITEM_BYTES = sum(SIZES) // len(SIZES) + 120  # with its other attributes, its key and a header
GROUPS = 1_000
BATCH_ITEMS = 25
WRITERS = READERS = 4
CHANGE_SECONDS = 0.1
FIRST, SECOND, DELETED = 1, 2, None  # the versions of an item
RETRIED = ("ProvisionedThroughputExceededException", "ThrottlingException")
NEW_INDEX = {
    "AttributeDefinitions": attributes(group="N"),
    "GlobalSecondaryIndexUpdates": [
        {"Create": index(INDEX, "group", Projection={"ProjectionType": "KEYS_ONLY"})}
    ],
}


def key_of(number):
    return {"pk": {"S": f"{PREFIX}{number}"}}


def entry_of(number, version):
    return key_of(number) | {"group": {"N": str((number + version) % GROUPS)}}


def item_of(number, version):
    """Its text compresses to an eighth, but only in the archive, since volumes are encrypted."""
    size = SIZES[number % len(SIZES)]
    text = hashlib.shake_128(f"{number} {version}".encode()).hexdigest(size // 8) * 4
    return entry_of(number, version) | {"text": {"S": text}}


def number_of(item):
    """Return None for an item of the judged load, which shares the table."""
    name = item["pk"]["S"]
    return int(name.removeprefix(PREFIX)) if name.startswith(PREFIX) else None


class LargeTable:
    """Writes are repeated until they are acknowledged. No item changes twice, so that is safe."""

    def __init__(self, pool):
        self._pool = pool
        self.count = 0  # of the items that were ever written
        self.changed = {}  # the version of each item that has lost its first

    def _call(self, operation, **body):
        text, deadline = orjson.dumps(body), time.monotonic() + PATIENCE_SECONDS
        gateways = itertools.cycle(self._pool.gateways.values())
        while True:
            with contextlib.closing(Connection(next(gateways).url, ADMINISTRATOR)) as connection:
                try:
                    answer = connection.call(operation, text)
                except OSError as error:
                    answer = error
                else:
                    if answer.status == 200:
                        return orjson.loads(answer.text)
                    assert answer.status >= 500 or answer.error in RETRIED, answer
            assert time.monotonic() < deadline, f"{operation} is not served: {answer}"
            time.sleep(0.2)

    def fill_to(self, size_bytes):
        def write(first):
            numbers = range(first, min(first + BATCH_ITEMS, count))
            left = {NAME: [{"PutRequest": {"Item": item_of(it, FIRST)}} for it in numbers]}
            while left := self._call("BatchWriteItem", RequestItems=left)["UnprocessedItems"]:
                time.sleep(0.1)

        count = int(size_bytes / MEAN_ITEM_BYTES)
        with ThreadPoolExecutor(WRITERS) as threads:
            list(threads.map(write, range(self.count, count, BATCH_ITEMS)))
        self.count = count

    @contextlib.contextmanager
    def changing(self):
        """Meanwhile, replace and delete items all over the table."""

        def change():
            numbers = [*range(self.count)]
            random.Random(1).shuffle(numbers)
            for number in numbers[: self.count // 2]:
                if has_ended.wait(CHANGE_SECONDS):
                    return
                self.changed[number] = version = SECOND if number % 3 else DELETED
                if version is DELETED:
                    self._call("DeleteItem", TableName=NAME, Key=key_of(number))
                else:
                    self._call("PutItem", TableName=NAME, Item=item_of(number, version))

        has_ended = threading.Event()
        with ThreadPoolExecutor(1) as threads:
            changes = threads.submit(change)
            try:
                yield
            finally:
                has_ended.set()
            changes.result()

    def _scan(self, segment, **members):
        members |= {"Segment": segment, "TotalSegments": READERS}
        while True:
            page = self._call("Scan", **members)
            yield from page["Items"]
            if "LastEvaluatedKey" not in page:
                return
            members["ExclusiveStartKey"] = page["LastEvaluatedKey"]

    def _wrong_numbers(self, expected_of, others, **members):
        """Scan, and return the items that are wrong, missing or repeated."""
        times, wrong = bytearray(self.count), []

        def compare(segment):
            for item in self._scan(segment, **members):
                if (number := number_of(item)) is None:
                    others[item["pk"]["S"]] = item
                    continue
                times[number] += 1
                version = self.changed.get(number, FIRST)
                if version is DELETED or item != expected_of(number, version):
                    wrong.append(number)

        together(compare, range(READERS))
        exists = (self.changed.get(number, FIRST) is not DELETED for number in range(self.count))
        return wrong + [number for number, once in enumerate(exists) if times[number] != once]

    def compare(self, name):
        """Compare every item and index entry of a table. Return the judged load's items."""
        others = {}
        wrong = self._wrong_numbers(item_of, others, TableName=name, ConsistentRead=True)
        assert not wrong, f"{len(wrong)} items are wrong, such as {wrong[:10]}"
        wrong = self._wrong_numbers(entry_of, {}, TableName=name, IndexName=INDEX)
        assert not wrong, f"{len(wrong)} entries are wrong, such as {wrong[:10]}"
        return others

    def compare_stream(self, arn, first_number):
        """It has one record of each change, and of each new item from `first_number` on."""
        left = dict.fromkeys(range(first_number, self.count), FIRST) | self.changed
        reader = StreamReader(self._pool.api.client("streams"), arn)

        def has_all():
            while reader.turn():
                for record in (each["dynamodb"] for each in reader.records):
                    if (number := number_of(record["Keys"])) is not None:
                        version = left.pop(number)
                        assert record.get("NewImage") == (version and item_of(number, version))
                        old = None if version == FIRST else item_of(number, FIRST)
                        assert record.get("OldImage") == old
                reader.records.clear()
            return not left

        until(has_all, "the stream has every change")
