"""A model of DynamoDB for `stator migrate`: one table, its stream, and the table of the progress.

It stands where the command's HTTP client would, so everything above that is the real code.
"""

from __future__ import annotations

import functools
import re
from email.utils import formatdate

import orjson

from simulation.migration.hard_stream import KEYS, Stream, refusal

EPOCH = 1_800_000_000
TABLE, PROGRESS = "Orders", "stator-migrations"
ITEM_BYTES_MAX = 400 * 1024
_date = functools.lru_cache(4)(functools.partial(formatdate, usegmt=True))


def key_of(number):
    return {"id": {"N": str(number)}}


def _number(item):
    return int(item["id"]["N"])


class Service:
    url, region = "a model", "us-east-1"

    def __init__(self, name, threads, chance, liberties):
        self.name, self.liberties = name, liberties
        self._threads, self._chance = threads, chance
        self.items, self.stream, self.has_table, self.has_expiry = {}, None, False, False
        self.progress, self.progress_bytes_max, self.throttles = {}, 0, 0
        self.policy = None
        self.before, self.after = {}, {}  # what a test does around an operation's effect

    def now(self):
        return EPOCH + self._threads.now + self.liberties.clock_ahead

    def enable_stream(self, partitions, view):
        self.stream = Stream(self.now, self._chance, self.liberties, partitions, view)

    def write(self, number, item, *, by_service=False):
        """Puts, or with None deletes. Returns the stream's entry."""
        old = self.items.pop(number, None)
        if item is not None:
            self.items[number] = item
        if self.stream is None or old == item:
            return None
        return self.stream.add(number, key_of(number), old, item, by_service=by_service)

    def has_expired(self, item):
        return "until" in item and float(item["until"]["N"]) < self.now()

    def living_items(self):
        return {key: item for key, item in self.items.items() if not self.has_expired(item)}

    def send(self, operation, text):
        liberties, luck = self.liberties, self._chance.random()
        way_there = liberties.latency * self._chance.random()
        self._threads.sleep(way_there)
        try:
            if luck < liberties.throttled:
                self.throttles += 1
                is_stream = operation in ("DescribeStream", "GetShardIterator", "GetRecords")
                raise refusal("LimitExceededException" if is_stream else "ThrottlingException")
            if luck > 1 - liberties.failing / 2:
                raise refusal("InternalServerError", 500)
            if operation in self.before:
                self.before[operation]()
            answer = _ANSWERS[operation](self, orjson.loads(text))
            if operation in self.after:
                self.after[operation]()
            if luck > 1 - liberties.failing:
                raise refusal("InternalServerError", 500)
            return answer, _date(int(self.now()))
        finally:
            self._threads.sleep(liberties.latency - way_there)

    def _describe(self, body):
        if body["TableName"] == TABLE and not self.has_table:
            raise refusal("ResourceNotFoundException")
        table = {
            "TableName": body["TableName"],
            "TableArn": f"arn:aws:dynamodb:us-east-1:{self.name}:table/{body['TableName']}",
            "TableId": self.name,
            "TableStatus": "ACTIVE",
            "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
            "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "N"}],
        }
        if self.stream is not None:
            wanted = {"StreamEnabled": True, "StreamViewType": self.stream.view}
            table |= {"StreamSpecification": wanted, "LatestStreamArn": f"{self.name}/stream"}
        return {"Table": table}

    def _create(self, _body):
        self.has_table = True
        return {}

    def _update_table(self, body):
        if self.stream is None:
            self.enable_stream(2, body["StreamSpecification"]["StreamViewType"])
        return {}

    def _describe_expiry(self, _body):
        status = "ENABLED" if self.has_expiry else "DISABLED"
        return {"TimeToLiveDescription": {"TimeToLiveStatus": status, "AttributeName": "until"}}

    def _update_expiry(self, _body):
        self.has_expiry = True
        return {}

    def _get_policy(self, _body):
        if self.policy is None:
            raise refusal("PolicyNotFoundException")
        return {"Policy": self.policy}

    def _scan(self, body):
        """A page may be short, and the last one empty."""
        segment, segments = body.get("Segment", 0), body.get("TotalSegments", 1)
        after = _number(body["ExclusiveStartKey"]) if "ExclusiveStartKey" in body else -1
        left = sorted(n for n in self.items if n > after and n * segments // KEYS == segment)
        page = left[: (most := min(body["Limit"], self._chance.randint(5, 50)))]
        shown = key_of if "ProjectionExpression" in body else self.items.get
        last = {"LastEvaluatedKey": key_of(page[-1])} if len(page) == most else {}
        return {"Items": list(map(shown, page)), **last}

    def _processed(self, requests):
        is_cut = self._chance.random() < self.liberties.throttled
        count = self._chance.randint(1, len(requests)) if is_cut else len(requests)
        return requests[:count], requests[count:]

    def _get_items(self, body):
        keys, left = self._processed(body["RequestItems"][TABLE]["Keys"])
        found = [self.items[n] for n in map(_number, keys) if n in self.items]
        return {"Responses": {TABLE: found}, "UnprocessedKeys": {TABLE: {"Keys": left}}}

    def _write_items(self, body):
        requests, left = self._processed(body["RequestItems"][TABLE])
        for each in requests:
            item = each.get("PutRequest", {}).get("Item")
            self.write(_number(item or each["DeleteRequest"]["Key"]), item)
        return {"UnprocessedItems": {TABLE: left}}

    def _delete_progress(self, _body):
        self.progress = {}
        return {}

    def _update_progress(self, body):
        values, item = body["ExpressionAttributeValues"], dict(self.progress)
        if not eval(_compiled(body["ConditionExpression"]), {"holds": _holds}, locals()):
            raise refusal("ConditionalCheckFailedException")
        verb, rest = body["UpdateExpression"].split(" ", 1)
        if verb == "SET":
            item |= {name: values[value] for name, value in re.findall(r"(\w+) = (:\w+)", rest)}
        elif verb == "ADD":
            name, value = rest.split()
            item[name] = {"N": str(int(item.get(name, {"N": 0})["N"]) + int(values[value]["N"]))}
        else:
            del item[rest]
        size = len(item.get("progress", {"B": ""})["B"]) * 3 // 4
        if size > ITEM_BYTES_MAX:
            raise refusal("ValidationException")
        self.progress, self.progress_bytes_max = item, max(size, self.progress_bytes_max)
        return {"Attributes": item}


@functools.cache
def _compiled(condition):
    text = re.sub(r"attribute_not_exists\((\w+)\)", r"('\1' not in item)", condition)
    text = re.sub(r"attribute_exists\((\w+)\)", r"('\1' in item)", text)
    text = re.sub(r"(\w+) (=|<=|>) (:\w+)", r"holds(item.get('\1'), '\2', values['\3'])", text)
    return compile(text.replace(" AND ", " and ").replace(" OR ", " or "), "condition", "eval")


def _holds(stored, comparator, given):
    if stored is None or comparator == "=":
        return stored == given
    return (float(stored["N"]) > float(given["N"])) == (comparator == ">")


_ANSWERS = {
    "DescribeTable": Service._describe,
    "CreateTable": Service._create,
    "UpdateTable": Service._update_table,
    "DescribeTimeToLive": Service._describe_expiry,
    "UpdateTimeToLive": Service._update_expiry,
    "DescribeContinuousBackups": lambda *_: {},
    "ListTagsOfResource": lambda *_: {},
    "GetResourcePolicy": Service._get_policy,
    "Scan": Service._scan,
    "BatchGetItem": Service._get_items,
    "BatchWriteItem": Service._write_items,
    "GetItem": lambda service, _: {"Item": service.progress},
    "UpdateItem": Service._update_progress,
    "DeleteItem": Service._delete_progress,
    "DescribeStream": lambda service, body: service.stream.describe(body),
    "GetShardIterator": lambda service, body: service.stream.iterator(body),
    "GetRecords": lambda service, body: service.stream.records(body),
}
