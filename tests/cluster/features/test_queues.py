"""A FIFO queue gets every change once and in order, on three zones with the other features on.

Under writes a partition splits and a leader is killed. A second mapping fails for one item, and
its OnFailure topic is told of each of those changes.
"""

from __future__ import annotations

import json
from collections import defaultdict
from contextlib import ExitStack, closing

import pytest

from cluster.zoned_pool import key_file
from cluster.zones import Zones
from support import blackbox
from support.api.stream_load import CREATE_TABLE, TABLE, CountingLoad, item, stored_number
from support.blackbox import surely, wait_for
from support.service_clients import client_of
from support.triggers.queueing import KEYS, arn_of, moto_queues

pytestmark = pytest.mark.thorough

POISONED = json.dumps({"dynamodb": {"Keys": {"pk": {"S": ["poisoned"]}}}})


def map_stream(url, stream):
    source = {"EventSourceArn": stream, "StartingPosition": "LATEST"}
    failing = {
        "FunctionName": "to-gone",
        "MaximumRetryAttempts": 0,
        "BatchSize": 1,
        "FilterCriteria": {"Filters": [{"Pattern": POISONED}]},
        "DestinationConfig": {"OnFailure": {"Destination": arn_of("sns", "failures")}},
    }
    key = {"key": blackbox.ACCESS_KEY, "secret": blackbox.SECRET}
    with closing(client_of("lambda", url, "rest-json", **key)) as mappings:
        for members in ({"FunctionName": "to-changes-fifo"}, failing):
            surely(mappings.create_event_source_mapping, **source, **members)


def numbers_in(records):
    found = defaultdict(list)
    for image in (it["dynamodb"]["NewImage"] for it in records):
        found[image["pk"]["S"]].append(int(image["n"]["N"]))
    return found


@pytest.mark.timeout(400)
def test_a_fifo_queue_gets_each_change_once_through_a_split_and_a_killed_leader(tmp_path):
    with ExitStack() as stack:
        moto, load = stack.enter_context(moto_queues(tmp_path / "moto")), CountingLoad(3)
        flags = [moto.queue("changes.fifo"), moto.topic("failures")]
        flags.append(flags[0].replace("changes.fifo", "gone").replace("changes-fifo", "gone"))
        zones = Zones(tmp_path, *flags, f"--encryption-key={key_file(tmp_path / 'key')}")
        zones.environment = {"STATOR_ACCESS_KEYS": f"{blackbox.ACCESS_KEY}:{blackbox.SECRET}"}
        zones.start()
        stack.callback(zones.end)
        client = stack.enter_context(closing(blackbox.boto3_client(zones.url)))
        zones.create_table(TABLE, StreamSpecification=CREATE_TABLE["StreamSpecification"])
        recovery = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}
        surely(client.update_continuous_backups, TableName=TABLE, **recovery)
        map_stream(zones.url, client.describe_table(TableName=TABLE)["Table"]["LatestStreamArn"])
        before = len(zones.partitions(TABLE))

        def write(number):
            """In bursts, for moto takes far fewer messages than the table takes writes."""
            load.begin(zones.url)
            try:
                load.wait_for_acknowledged(10, seconds=120)
            finally:
                load.end()
            surely(client.put_item, TableName=TABLE, Item=item("poisoned", number))

        write(1)
        zones.ask("split", TABLE)
        write(2)
        wait_for(lambda: len(zones.partitions(TABLE)) > before or None, "the split")
        leader = zones.leader_zone(TABLE)
        write(3)
        zones.kill_node(leader)
        write(4)

        stored = {it.name: surely(stored_number, client, it.name) for it in load.counters}
        stored["poisoned"] = 4
        wanted = {name: [*range(1, last + 1)] for name, last in stored.items() if last}
        count = sum(map(len, wanted.values()))
        wait_for(lambda: moto.received("changes.fifo")[count - 1 :] or None, "all changes", 180)
        assert numbers_in(moto.received("changes.fifo")) == wanted

        def told():
            records = (json.loads(it["Message"]) for it in moto.received("failures"))
            return {it["DDBStreamBatchInfo"]["startSequenceNumber"] for it in records}

        changes = [it["dynamodb"] for it in moto.received("changes.fifo")]
        failed = {it["SequenceNumber"] for it in changes if it["Keys"]["pk"]["S"] == "poisoned"}
        wait_for(lambda: told() == failed or None, "a message for each failure", 120)
        assert surely(client.scan, TableName=f"{TABLE}.dead-letters")["Count"] == 4
        assert not any(it in zones.written for it in (*KEYS.values(), "unexpectedly"))
