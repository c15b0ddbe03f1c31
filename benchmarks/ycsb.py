"""YCSB's workloads A, B and C on three zones: the greatest rate, and latency at half of it.

Records and requests are those of YCSB's core workload with its DynamoDB binding: ten fields of 100
random characters, eventually consistent reads of all, and updates of one. Keys are zipfian.
"""

from __future__ import annotations

import base64
import contextlib
import itertools
import random
import statistics
from array import array
from collections.abc import Callable
from typing import Any

from cluster_events import TABLE, Zones
from harness.clusters import NO_HOT_SPLITS, stator_zones
from harness.comparison import Load, Run, on_generator_core, processor_of
from harness.load import Connections
from harness.partitions import by_partition, check_count, split_evenly
from harness.servers import SIGNER
from harness.workloads import SEED, Request, create_table, fill, key_of

PARTITIONS = 100
UPDATES = {"A": 0.5, "B": 0.05, "C": 0.0}
FIELDS, FIELD_CHARACTERS = 10, 100
ZIPFIAN_CONSTANT = 0.99
REQUESTS = 60_000  # signed in advance and sent round and round
OPEN_CONNECTIONS = 256
_PARTS = [
    (f"field{n}", slice(n * FIELD_CHARACTERS, (n + 1) * FIELD_CHARACTERS)) for n in range(FIELDS)
]


def figures(run: Run) -> dict[str, dict[str, Any]]:
    server, chance = run.start(stator_zones(), NO_HOT_SPLITS), random.Random(SEED)
    create_table(server.port, SIGNER, TABLE)
    split_evenly(Zones(server), PARTITIONS)
    # Partition by partition, so that a batch is one entry of one log.
    numbers = itertools.chain.from_iterable(by_partition(run.items, PARTITIONS))
    fill(server.port, SIGNER, TABLE, (record(number, chance) for number in numbers))
    draw, found = zipfian(run.items), {}
    for name, updates in UPDATES.items():
        keys = [{"id": key_of(draw(chance))} for _ in range(REQUESTS)]
        load = Load(server, [SIGNER.request(*request(key, updates, chance)) for key in keys])
        (turns,) = run.turns(load)
        rate = statistics.median(turn.outcome.operations_per_second for turn in turns)
        with (
            on_generator_core(),
            contextlib.closing(Connections(server.port, OPEN_CONNECTIONS)) as opened,
        ):
            half = opened.run_at(load.requests, run.rounds * run.seconds, rate / 2)
        if half.errors:
            raise SystemExit(f"{half.errors} errors: {half.first_error!r}")
        found[name] = {"updates": updates, "rate": rate, "processor": processor_of(turns)}
        found[name] |= {f"p{each}": half.percentile_ms(each) for each in (50, 99)}
    check_count(Zones(server), PARTITIONS)
    return found


def zipfian(items: int) -> Callable[[random.Random], int]:
    """What draws the number of an item."""
    weights = array("d", itertools.accumulate(n**-ZIPFIAN_CONSTANT for n in range(1, items + 1)))
    return lambda chance: chance.choices(range(items), cum_weights=weights)[0]


def record(number: int, chance: random.Random) -> dict[str, Any]:
    text = _characters(chance, FIELDS * FIELD_CHARACTERS)
    return {"id": key_of(number)} | {name: {"S": text[part]} for name, part in _PARTS}


def _value(chance: random.Random) -> dict[str, str]:
    return {"S": _characters(chance, FIELD_CHARACTERS)}


def _characters(chance: random.Random, count: int) -> str:
    return base64.b64encode(chance.randbytes(count * 3 // 4)).decode()


def request(key: dict[str, Any], updates: float, chance: random.Random) -> Request:
    named = {"TableName": TABLE, "Key": key}
    if chance.random() >= updates:
        return "GetItem", named
    return "UpdateItem", named | {
        "UpdateExpression": f"SET field{chance.randrange(FIELDS)} = :value",
        "ExpressionAttributeValues": {":value": _value(chance)},
    }
