"""Three Regions of 0.5.0 are upgraded one after the other, under writes, and lose none of them."""

import contextlib
import itertools
import threading
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPException

import pytest

from cluster.zones import Zones
from guides.commands import table
from released import releases
from support.blackbox import Connection, Stator, wait_for
from support.linked_regions import regions_flag, signed_for, wait_for_replicas

EU, US, AP = REGIONS = "eu-west-1", "us-east-1", "ap-south-1"
EVENTUAL, STRONG = TABLES = "Notes", "Ledger"
SECONDS = 90

pytestmark = [pytest.mark.long, pytest.mark.timeout(600)]


class Region:
    """A server, and what it has acknowledged: by table, whether each key exists."""

    def __init__(self, name, server):
        self.name, self.server = name, server
        self.acknowledged = {EVENTUAL: {}, STRONG: {}}

    def call(self, operation, body, **_headers):
        with contextlib.closing(Connection(self.server.url)) as connection:
            return connection.call(operation, body, **signed_for(self.name))

    def surely(self, operation, body):
        def look():
            answer = self.call(operation, body)
            return answer if answer.status < 500 else None

        answer = wait_for(look, f"{operation} in {self.name}", SECONDS)
        assert answer.error is None, answer.text
        return answer.body

    def write_until(self, ended, name):
        """Put new keys, and delete every third again."""
        for number in itertools.count():
            if ended.wait(0.1):
                return
            key = f"{self.name}-{number}"
            named = {"pk": {"S": key}}
            with contextlib.suppress(OSError, HTTPException):
                if self.call("PutItem", {"TableName": name, "Item": named}).status != 200:
                    continue
                if number % 3:
                    self.acknowledged[name][key] = True
                elif self.call("DeleteItem", {"TableName": name, "Key": named}).status == 200:
                    self.acknowledged[name][key] = False

    def wait_for_writes(self, name):
        enough = len(self.acknowledged[name]) + 6
        said = f"writes to {name} in {self.name}"
        wait_for(lambda: len(self.acknowledged[name]) >= enough or None, said, SECONDS)

    def wait_for_refusals(self):
        def look():
            put = {"TableName": STRONG, "Item": {"pk": {"S": "never acknowledged"}}}
            answer = self.call("PutItem", put)
            assert answer.status >= 500, answer.text
            return answer.status == 503 or None

        wait_for(look, f"503 in {self.name}", SECONDS)

    def wait_for_problems(self, wanted):
        """Return the messages, once these are the reasons by other Region."""

        def look():
            shown = self.surely("StatorDescribeReplication", {"TableName": EVENTUAL})["Tables"][0]
            found = {it["Name"]: it["Trouble"] for it in shown["Regions"] if "Trouble" in it}
            reasons = {region: problem["Reason"] for region, problem in found.items()}
            return [it["Message"] for it in found.values()] if reasons == wanted else None

        return wait_for(look, f"{wanted} in {self.name}", SECONDS)

    def wait_for_keys(self, name, wanted):
        def differing():
            items = self.surely("Scan", {"TableName": name, "ConsistentRead": True})["Items"]
            held = {item["pk"]["S"] for item in items}
            return [key for key, exists in wanted.items() if (key in held) != exists]

        with contextlib.suppress(AssertionError):
            wait_for(lambda: not differing() or None, "the keys", SECONDS)
        assert differing() == [], f"{name} in {self.name}"

    def upgrade(self, end):
        assert "Traceback" not in self.server.written
        end()
        self.server.environment = {}
        self.server.start()


@pytest.fixture
def regions(tmp_path):
    """Two single processes and a cluster, with both global tables."""
    flag, started = regions_flag(*REGIONS), []
    try:
        for name, kind in zip(REGIONS, (Stator, Zones, Stator), strict=True):
            (tmp_path / name).mkdir()
            started.append(Region(name, kind(tmp_path / name, f"--region={name}", flag)))
            started[-1].server.environment = releases.environment(releases.SIXTH)
            started[-1].server.start()
        link(started[0])
        for region, name in itertools.product(started, TABLES):
            wait_for_replicas(region, region.name, name, set(REGIONS) - {region.name})
        yield started
    finally:
        for region in started:
            if region.name == US:
                region.server.end()
            else:
                region.server.kill()


def link(eu):
    for name in TABLES:
        eu.surely("CreateTable", table(name, "pk"))
        wait_for_replicas(eu, EU, name, ())
    creations = [{"Create": {"RegionName": name}} for name in (US, AP)]
    strong = {"ReplicaUpdates": creations, "MultiRegionConsistency": "STRONG"}
    eu.surely("UpdateTable", {"TableName": STRONG} | strong)
    for creation, joined in zip(creations, ([US], [US, AP]), strict=True):
        eu.surely("UpdateTable", {"TableName": EVENTUAL, "ReplicaUpdates": [creation]})
        wait_for_replicas(eu, EU, EVENTUAL, joined)


def all_serve(regions, *, without_majority=None):
    for region in regions:
        region.wait_for_writes(EVENTUAL)
        if region is without_majority:
            region.wait_for_refusals()
        else:
            region.wait_for_writes(STRONG)


def test_each_region_serves_on_and_all_catch_up(regions):
    (eu, us, ap), ended = regions, threading.Event()
    with ThreadPoolExecutor(6) as threads:
        pairs = itertools.product(regions, TABLES)
        writers = [threads.submit(region.write_until, ended, name) for region, name in pairs]
        try:
            all_serve(regions)

            eu.upgrade(eu.server.kill)
            all_serve(regions, without_majority=eu)
            for message in eu.wait_for_problems({US: "OtherLevel", AP: "OtherLevel"}):
                assert "Upgrade all Regions to one release" in message
            ap.wait_for_problems({EU: "BadAnswer"})

            us.upgrade(us.server.stop)
            all_serve(regions, without_majority=ap)
            us.wait_for_problems({AP: "OtherLevel"})

            ap.upgrade(ap.server.stop)
            all_serve(regions)
        finally:
            ended.set()
    for writer in writers:
        writer.result()

    for name in TABLES:
        wanted = eu.acknowledged[name] | us.acknowledged[name] | ap.acknowledged[name]
        for region in regions:
            region.wait_for_keys(name, wanted)
            wait_for_replicas(region, region.name, name, set(REGIONS) - {region.name})
    for region in regions:
        region.wait_for_problems({})
        assert "Traceback" not in region.server.written
