"""The clauses about copies of a table. Each gets the table's items, and reads its copy by the API.

A copy may lag, so a clause raises `NotYet` for a difference that time could remove.
"""

import itertools
import math
from collections import Counter, defaultdict
from functools import partial

import orjson

from simulation.machines.clocks import EPOCH_SECONDS
from simulation.product.client import Failed
from simulation.product.deployment import CACHE_PORT
from simulation.product.items import HOT, SOME_INDEX_KEYS, TWINS
from simulation.product.judge.history import may_be_locked
from simulation.product.ledger import CLOCK_SECONDS
from simulation.product.steps.tables import unfinished
from simulation.promise import PromiseBroken
from support.vectors import search

TOP_K = 100


class NotYet(Exception):
    """A promise does not hold yet. It is broken if that lasts."""


def _text(item):
    return orjson.dumps(item, option=orjson.OPT_SORT_KEYS)


def difference(expected, found):
    """Describe how two lists of items differ, whatever their order. Empty if they do not."""
    expected, found = Counter(map(_text, expected)), Counter(map(_text, found))
    lacking, extra = list(expected - found), list(found - expected)
    if not (lacking or extra):
        return ""
    return f"it lacks {len(lacking)}, {lacking!s:.400}, and has {len(extra)} more, {extra!s:.400}"


def _projected(copy, index, keys, item):
    if index["Projection"]["ProjectionType"] == "ALL":
        return item
    names = *copy.table.schema.key_types, *keys, *index["Projection"].get("NonKeyAttributes", ())
    return {name: item[name] for name in names}


async def expired_items_are_gone(run, copy, items):
    attribute = await copy.expires_by()
    if expiring := [each["name"] for each in items if attribute in each]:
        raise NotYet(f"items do not expire: {copy}: {expiring}")


async def the_last_time_to_live_holds(run, copy, items):
    """All Regions have the same, and none that was surely switched off afterwards."""
    found = {await each.expires_by() for each in run.copies(lambda it: it.table is copy.table)}
    allowed = {None, *(each.attribute for each in copy.table.expiring if each.ended == math.inf)}
    if len(found) > 1 or found - allowed:
        raise NotYet(f"a time to live is wrong: {copy}: {found} after {copy.table.expiring}")


async def regions_are_equal(run, copy, items):
    for other in run.copies(lambda it: it.table is copy.table and it is not copy):
        if wrong := difference(await other.scan(ConsistentRead=True), items):
            raise NotYet(f"Regions differ: {copy}, compared with {other}: {wrong}")


async def indexes_are_equal(run, copy, items):
    shown = await copy.describe()
    if statuses := unfinished(shown):  # Another Region's change may arrive seconds after a cut.
        raise NotYet(f"a table is not ACTIVE: {copy}: {statuses}")
    for index in shown.get("GlobalSecondaryIndexes", []) + shown.get("LocalSecondaryIndexes", []):
        keys, name = [each["AttributeName"] for each in index["KeySchema"]], index["IndexName"]
        expected = [_projected(copy, index, keys, it) for it in items if it.keys() >= set(keys)]
        if wrong := difference(expected, await copy.scan(IndexName=name, Limit=37)):
            raise NotYet(f"an index differs from its table: {name} of {copy}: {wrong}")
        if keys == ["constant", "rank"]:
            await _queries_are_equal(run, copy, name, expected)


async def _queries_are_equal(run, copy, name, expected):
    """An index of one partition key may lie in many partitions, which no Query may show."""
    directions = []
    for is_forward in (True, False):
        body = {
            "IndexName": name,
            "KeyConditionExpression": "#key = :key",
            "ExpressionAttributeNames": {"#key": "constant"},
            "ExpressionAttributeValues": {":key": SOME_INDEX_KEYS["constant"]},
            "ScanIndexForward": is_forward,
        }
        found = []
        while True:
            page = await copy.call("Query", Limit=13, **body)
            found += page["Items"]
            if "LastEvaluatedKey" not in page:
                break
            body["ExclusiveStartKey"] = page["LastEvaluatedKey"]
        if wrong := difference(expected, found):
            raise NotYet(f"an index differs from its table: a Query of {name} of {copy}: {wrong}")
        directions.append(found)
    ranks = [int(each["rank"]["N"]) for each in directions[0]]
    if ranks != sorted(ranks) or directions[0] != directions[1][::-1]:
        raise NotYet(f"an index is out of order: {name} of {copy}: {ranks}")
    states = [it.state for each in copy.region.processes("node") for it in each.replicas]
    run.counts["index cut at keys"] += any(
        it and it.descriptor.range.is_cut_at_keys for it in states
    )


async def vector_indexes_are_equal(run, copy, items):
    for index in (await copy.describe()).get("VectorIndexes", ()):
        answer = await copy.call("SearchVectors", **search(0, 0, 0, top_k=TOP_K))
        found = [_projected(copy, index, (), each["Item"]) for each in answer["SearchResults"]]
        expected = [_projected(copy, index, (), each) for each in items if "v" in each]
        if len(found) < min(TOP_K, len(expected)) or any(it not in expected for it in found):
            raise NotYet(f"a vector index differs: {copy}: {difference(expected, found)}")


async def caches_are_equal(run, copy, items):
    by_name = {each["name"]["S"]: each for each in items}
    gateways = copy.region.gateways if "cache" in run.plan.features else ()
    for gateway, key in itertools.product(gateways, (*HOT, *copy.table.cold[:10])):
        body = {"TableName": copy.table.name, "Key": copy.table.schema.key(key)}
        try:
            answer = await run.client.once(
                copy.region, "GetItem", body, gateway=gateway, port=CACHE_PORT
            )
        except Failed as error:
            raise NotYet(f"a cache does not answer: {error}") from None
        if answer.get("Item") != by_name.get(key):
            raise NotYet(f"a cache differs from its table: {key} of {copy} at {gateway}")


async def streams_are_equal(run, copy, items):
    """Also the records that triggers have delivered."""
    table, closed_at = copy.table, copy.gone_at + CLOCK_SECONDS
    names = {_text(table.schema.key(key)): key for key in table.keys}
    values = dict(table.schema.read(each)[:2] for each in items)

    def by_key(records):
        found = defaultdict(list)
        for each in records:
            found[names[_text(each["dynamodb"]["Keys"])]].append(each)
        return found

    for stream in copy.streams.values():
        shards, all_records = await _read_stream(run, copy.region, stream.arn)
        records = by_key(all_records)
        for key in table.keys:
            late = [each for each in records[key] if time_of(each) > closed_at]
            if len(late) > _locks_at(run, copy, key, closed_at):
                raise PromiseBroken(f"a deleted table's stream goes on: {copy}, {stream}: {late}")
            if records[key] != sorted(records[key], key=_number_of):
                raise NotYet(f"a stream's shards are out of order: {key} of {copy}, {shards}")
            changes = [_change_of(table.schema, stream.view, each) for each in records[key]]
            writes = _own_writes(copy, key)
            if wrong := fault_of_changes(changes, writes, stream.period, values.get(key, "")):
                raise NotYet(f"a stream {wrong}: {key} of {copy}, {stream}: {changes} for {writes}")
        ended = stream.period.ended
        for trigger in stream.triggers:
            delivered = by_key(copy.region.outside.records[trigger.uuid])
            for key in table.keys:
                expected, found = _summaries(records[key]), _summaries(delivered[key])
                later = [it for it in _own_writes(copy, key) if it.began > trigger.created_at]
                owed = sum(bool(it.value) and it.ended < stream.period.ended for it in later)
                wrong = fault_of_deliveries(trigger.position, expected, found, owed)
                if trigger.position == "EXISTING_ITEMS" and ended == math.inf:
                    wrong = wrong or _fault_of_last(found, values.get(key, ""))
                elif trigger.position == "EXISTING_ITEMS" and not found:
                    if _has_had(copy, key, values.get(key), min(trigger.created_at, ended)):
                        wrong = wrong or "skips an existing item"
                if wrong:
                    raise NotYet(
                        f"a trigger {wrong}: {key} of {copy}, {trigger}: {found} for {expected}"
                    )


def _locks_at(run, copy, key, moment):
    """Return how many locks an item may have had. A stream ends only after their records."""
    writes = (each for each in _own_writes(copy, key) if each.began < moment)
    return int(any(may_be_locked(each, moment, run.faults) for each in writes))


def _has_had(copy, key, value, since):
    """Return whether the table has surely had this value of an item ever since that time."""
    writes = _own_writes(copy, key)
    is_own = len(copy.table.copies) == 1 and any(it.value == value for it in writes)
    return bool(value) and is_own and all(it.ended < since for it in writes)


def _number_of(record):
    return int(record["dynamodb"]["SequenceNumber"])


def fault_of_deliveries(position, expected, found, owed):
    """Say what is wrong with the records that a function got of one item. They may be repeated.

    `expected` has those of the stream, of which at least the last `owed` followed the trigger.
    """
    if position == "EXISTING_ITEMS":
        found = [each for each in found if each in expected]
    arrived = list(dict.fromkeys(found))
    if position != "TRIM_HORIZON":
        expected = expected[max(0, len(expected) - max(owed, len(arrived))) :]
    if arrived != expected:
        return "differs from its stream"
    return "" if found[-1:] == expected[-1:] else "ends on an old record"


def _fault_of_last(found, value):
    last = found[-1][1] if found else ""
    return "" if last == value or (value and last is None) else "does not end on the item"


async def destinations_are_equal(run, copy, items):
    """Kinesis may get records twice and out of order, but their times must order them."""
    if not copy.destination:
        return
    values = dict(copy.table.schema.read(each)[:2] for each in items)
    records = {it["eventID"]: it for it in copy.region.outside.records[copy.destination.arn]}
    changes = defaultdict(list)
    for each in sorted(records.values(), key=time_of):
        old, new = each["dynamodb"].get("OldImage"), each["dynamodb"].get("NewImage")
        change = tuple(image["value"]["S"] if image else "" for image in (old, new))
        changes[(old or new)["name"]["S"]].append(change)
    for key in (*TWINS, *copy.table.cold):  # A hot item may be too large for Kinesis.
        writes, period = _own_writes(copy, key), copy.destination.period
        if wrong := fault_of_changes(changes[key], writes, period, values.get(key, "")):
            raise NotYet(f"Kinesis {wrong}: {key} of {copy}, {period}: {changes[key]} for {writes}")


def time_of(record):
    """Kinesis has microseconds, and a stream seconds."""
    made_at = record["dynamodb"]["ApproximateCreationDateTime"]
    return made_at / (1e6 if record.get("recordFormat") else 1) - EPOCH_SECONDS


def _own_writes(copy, key):
    return [it for it in copy.table.writes[key] if it.region is copy.region]


def _summaries(records):
    """Return the id and the new value of each. That is None if the view does not show it."""

    def value_of(record):
        image = record["dynamodb"].get("NewImage")
        return "" if record["eventName"] == "REMOVE" else image and image["value"]["S"]

    return [(each["eventID"], value_of(each)) for each in records]


async def _read_stream(run, region, arn):
    """Return the shards and all records, those of each shard after those of its parent."""
    call, records = partial(run.client.call, region), []
    shown = (await call("DescribeStream", StreamArn=arn))["StreamDescription"]
    left = {each["ShardId"]: each for each in shown["Shards"]}
    while left:
        ready = [name for name, each in left.items() if each.get("ParentShardId") not in left]
        shard = left.pop(run.world.random.choice(ready))
        place = {"StreamArn": arn, "ShardId": shard["ShardId"], "ShardIteratorType": "TRIM_HORIZON"}
        iterator = (await call("GetShardIterator", **place))["ShardIterator"]
        while iterator:
            page = await call("GetRecords", ShardIterator=iterator)
            records += page["Records"]
            goes_on = page["Records"] or "EndingSequenceNumber" in shard["SequenceNumberRange"]
            iterator = goes_on and page.get("NextShardIterator")
    return shown["Shards"], records


def _change_of(schema, view, record):
    """Return the old and the new value. None: there is an item, which the view does not show."""
    values = []
    for side, lacks_in in (("Old", "INSERT"), ("New", "REMOVE")):
        exists, image = record["eventName"] != lacks_in, record["dynamodb"].get(f"{side}Image")
        if bool(image) != (exists and side.upper() in view):
            raise PromiseBroken(f"a record does not fit its view: {view}, {record!s:.600}")
        values.append(schema.read(image)[1] if image else None if exists else "")
    return tuple(values)


def fault_of_changes(changes, writes, period, last):
    """Say what is wrong with one item's changes, given the writes in the stream's own Region."""
    following = [old for old, _ in changes[1:]] + [last] * (period.ended == math.inf)
    states = []
    for (_, new), old in itertools.zip_longest(changes, following[: len(changes)], fillvalue=...):
        if old is not ... and new != old and (None not in (new, old) or "" in (new, old)):
            return "has a gap"
        states.append(new if new is not None or old is ... else old)
    sure = [it.value for it in writes if period.began < it.began and it.ended < period.ended]
    if len({*filter(None, sure)} - {*states}) > states.count(None):
        return "lacks a write"
    # A recovered table is written before it is adopted, which notes its values again as ancient.
    by_time = sorted(writes, key=lambda it: it.began)
    by_value = {each.value: each for each in by_time if each.value and each.expires_at is None}
    shown = [by_value[each] for each in states if each in by_value]
    if len(set(shown)) < len(shown):
        return "has a write twice"
    if any(one.replaces(later) for one, later in itertools.combinations(shown, 2)):
        return "is out of order"
    return ""


CLAUSES = (
    expired_items_are_gone,
    the_last_time_to_live_holds,
    regions_are_equal,
    indexes_are_equal,
    vector_indexes_are_equal,
    caches_are_equal,
    streams_are_equal,
    destinations_are_equal,
)
