"""The bill's arithmetic, on figures that are round enough to check by hand."""

import json
import subprocess
import sys

import pytest

from docs.pages import ROOT

# In a process of its own, because the benchmarks' module names would hide directories of tests.
PROGRAM = """
import json, sys, orjson, zstandard
from bill import charges, sizing, traffic
from harness import realistic

measured = json.load(sys.stdin)
pool = sizing.sized(measured, sizing.EXAMPLE)
mix = {"due": 1_500, "rate": 1_500, "storage": 20 + 0.8 * 620}
mixed = measured | {"storage mix": [mix, mix | {"storage": 100, "is crowded": True}]}
even = charges.break_even(measured, charges.on_demand)
application = realistic.Application()
writes = [application.write()[1] for _ in range(300)]
items = [each["Item"] for each in writes if "Item" in each]
window = zstandard.ZstdCompressionParameters.from_level(1, window_log=15)
stream = zstandard.ZstdCompressor(compression_params=window).compressobj()
block = zstandard.COMPRESSOBJ_FLUSH_BLOCK
print(json.dumps({
    "storage": pool.storage._asdict(),
    "gateways": pool.gateways._asdict(),
    "mixed": sizing.sized(mixed, sizing.EXAMPLE).storage._asdict(),
    "shares": [sizing.share_when_mixed(mixed, writes) for writes in (0, 250, 500, 900)],
    "partitions": pool.load.partitions,
    "least": [it.pods for it in sizing.sized(measured, sizing.Load(1, 1, 1))[1:]],
    "traffic": traffic.of_pool(measured["traffic"], pool)._asdict(),
    "amounts": {it.what: it.amount for it in charges.of_stator(measured, pool.load)},
    "dynamodb": [charges.total(of(pool.load)) for of in (charges.provisioned, charges.on_demand)],
    "saved": [
        charges.total(charges.on_demand(it)) - charges.total(charges.of_stator(measured, it))
        for it in (even.times(1 - 50 / even.writes), even)
    ],
    "never": charges.break_even(measured, lambda load: []),
    "billed": list({realistic.item_size(it) for it in items}),
    "packed": sum(len(stream.compress(orjson.dumps(it)) + stream.flush(block)) for it in items),
    "counts": [len(set(map(str, writes))), len(items), len(application.numbers)],
}))
"""
BASE_DAYS = (250 / 5 + 2 * 216) / 216  # A table has 250 GB, and 216 GB of changes a day.
REST = {"storage": 20, "gateway": 20, "disk_reads": 0, "disk_writes": 0}


def turn(rate, **for_a_request):
    counts = {name: REST[name] + rate * each for name, each in for_a_request.items()}
    return {"due": rate, "rate": rate, **counts}


def links(rate, request_bytes, busy_replicas):
    """A link's pings take 100 bytes a second, its reports 200, and a busy replica's 1,000 more.

    Idle storage pods ping half as often.
    """
    pair = 200 if busy_replicas else 100
    reports = 8 * (300 + 1_000 * busy_replicas)
    return {
        "rate": rate,
        "median pair": pair,
        "node-node": 24 * pair + rate * request_bytes * 0.75,
        "gateway-node": 18 * 300 + 24_000 * busy_replicas + rate * request_bytes * 0.25,
        "spare-node": reports,
        "node-supervisor": reports,
    }


MEASURED = {
    "rest": REST,
    "rest, all zones": {"storage": 9, "gateway": 9},
    "storage writes": [
        turn(rate, storage=milliseconds, disk_reads=1, disk_writes=4)
        for rate, milliseconds in ((100, 1.8), (600, 0.7), (600, 0.9))
    ],
    "storage reads": [turn(1_000, storage=0.12, disk_reads=2)],
    "gateway writes": [turn(100, gateway=0.9), turn(300, gateway=0.5)],
    "gateway reads": [turn(1_000, gateway=0.2), turn(1_500, gateway=0.1) | {"due": 2_000}],
    "traffic": {
        "rest": links(0, 0, 0),
        "reads": links(1_000, 0, 4),
        "realistic": links(78.125, 2_000, 1),
        "light": links(160, 3_000, 4),
    },
    "stored item": {"bytes": 1_500, "scrub_microseconds": 3.6},
    "archived item": {"raw": 1_500, "stored": 400, "microseconds": 3.456},
    "archived change": {"raw": 2_000, "stored": 500, "microseconds": 4},
}


@pytest.fixture(scope="module")
def found():
    words, given = [sys.executable, "-c", PROGRAM], json.dumps(MEASURED).encode()
    return json.loads(subprocess.check_output(words, input=given, cwd=ROOT / "benchmarks"))


def test_pods_are_sized_by_the_cost_at_their_own_rate_with_a_zone_lost(found):
    # 20 pods are left, and each takes 500 + 120 + 26 + 100 + 2 ms. Each of 18 would take 765.
    expected = [30, 500, 1_000, 1.0, 0.12, 26, 100, 1 + 2 / BASE_DAYS]

    assert [*found["storage"].values()] == pytest.approx(expected)


def test_writes_and_reads_together_cost_what_was_measured_of_both(found):
    assert found["shares"] == pytest.approx([1, 0.9, 0.8, 0.992 / 1.04])
    assert [*found["mixed"].values()][:3] == pytest.approx([27, 5_000 / 9, 10_000 / 9])


def test_no_gain_is_assumed_beyond_the_greatest_rate_that_was_kept_up(found):
    assert [*found["gateways"].values()] == pytest.approx([15, 500, 2_000, 0.5, 0.2, 26, 0, 0])


def test_partitions_split_by_stored_bytes_and_not_by_billed_ones(found):
    assert found["partitions"] == 256


def test_the_least_pool_has_a_pod_and_a_gateway_in_each_zone(found):
    assert found["least"] == [3, 3]


def test_reports_grow_with_askers_and_replicas_and_not_with_requests(found):
    reports = 16 * 10 * (200 + 25_600) + 30 * (200 + 10_000)
    periodic = {"reports": reports * 2 / 3, "pings": 47 * 15 * 100 * 2 / 3}

    assert found["traffic"] == pytest.approx({"writes": 5_000 * 2_000, "reads": 0, **periodic})


def test_volumes_are_paid_by_measured_bytes_and_by_operations_beyond_the_free_ones(found):
    assert found["amounts"]["volumes"] == 30 * 223
    # A pod's reads take 2,000, its writes 500 + 1,000, and its scrubs 159.
    assert round(found["amounts"]["their IOPS beyond 3,000"] / 30) == 659


def test_the_archive_keeps_the_bases_and_changes_of_its_window(found):
    bases, days = 35 / BASE_DAYS + 1, 35 + BASE_DAYS / 2

    assert found["amounts"]["the archive"] == pytest.approx(bases * 400 + days * 216)


def test_dynamodb_is_priced_by_its_list(found):
    assert found["dynamodb"] == [5_195, 11_947]


def test_dynamodb_is_cheaper_just_below_the_break_even(found):
    below, at = found["saved"]

    assert below <= 0 < at
    assert found["never"] is None


def test_writes_are_one_unit_of_three_kinds_and_neither_repeat_nor_compress_too_well(found):
    assert found["billed"] == [1_000]
    assert found["counts"] == [300, 200, 100]
    assert 420 < found["packed"] / 200 < 460
