"""One GlobalTable in clusters side by side. `make test-regions` has three, and a longer cut."""

import contextlib
import itertools
import os
import random
import re
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from botocore.exceptions import BotoCoreError, ClientError

import table_specs
from operators import OperatorProcess, define_resources
from pools import LIFE_SECONDS, Pool
from resource_changes import an_object
from samples.sample_regions import AP, EU, REGION, US, certificates_of_the_page
from stator_operator.kubernetes.conditions import condition_of
from support.blackbox import boto3_client, surely, wait_for
from testbed.addons.between_clusters import BetweenClusters
from testbed.cluster import Cluster

NAMES = (EU, US, AP)[: int(os.environ.get("STATOR_CLUSTERS", "2"))]
CUT_SECONDS = float(os.environ.get("STATOR_CUT_SECONDS", "0"))  # and until it has been noticed
TABLE = an_object("Table", table_specs.plain() | {"pool": "default", "deletionPolicy": "Delete"})
NAMED = {"TableName": TABLE["spec"]["tableName"]}
NODE_PORT = 30_002
PAUSE_SECONDS = 0.2
BACKLOG_ITEMS = 5_000


def _item(key):
    return {"Artist": {"S": key}}


class Region:
    """A pool in a cluster, reached from outside that cluster's network."""

    def __init__(self, name, pool, endpoint, operator):
        self.name, self.pool, self.endpoint, self.operator = name, pool, endpoint, operator
        self.entered = pool.cluster.entered
        self.client = None
        self.writes = 0

    def connect(self):
        with self.entered():
            self.pool.wait_until("Ready")
            with self.pool.gateway() as gateway:
                self.client = boto3_client(f"http://{gateway.http}", *gateway.key, seconds=10)

    def kubectl(self, *words):
        with self.entered():
            return self.pool.kubectl(*words, self.pool.own, seconds=LIFE_SECONDS)

    def apply(self, *objects):
        with self.entered():
            self.pool.kubectl.apply(*objects, namespace=self.pool.namespace)

    def delete_all(self, kinds):
        self.kubectl("delete", kinds, "--all", "--wait=false")
        self.until_gone(kinds)

    def until_gone(self, kinds):
        def are_gone():
            self.operator.restart_after_lost_lease()
            return time.sleep(0.5) if self.kubectl("get", kinds, "--output=name").strip() else True

        with self.entered():
            wait_for(are_gone, f"{self.name} has no {kinds}", LIFE_SECONDS)

    def until(self, reason, condition="Replicating"):
        """Return the condition's message."""

        def is_said():
            self.operator.restart_after_lost_lease()
            body = self.pool.kubectl.get("globaltables", "one", self.pool.own)
            found = condition_of(body, condition)
            is_new = found.get("observedGeneration") == body["metadata"]["generation"]
            return found if is_new and found["reason"] == reason else None

        with self.entered():
            found = wait_for(is_said, f"{self.name} says {reason}", LIFE_SECONDS)
        print(time.strftime("%X"), self.name, reason)
        return found["message"]

    def described(self):
        with self.entered():
            return surely(self.client.describe_table, **NAMED)["Table"]

    def put_all(self, keys):
        for batch in itertools.batched(keys, 25, strict=False):
            left = {NAMED["TableName"]: [{"PutRequest": {"Item": _item(key)}} for key in batch]}
            with self.entered():
                while left:
                    left = surely(self.client.batch_write_item, RequestItems=left)[
                        "UnprocessedItems"
                    ]

    def put(self, key):
        with self.entered():
            surely(self.client.put_item, **NAMED, Item=_item(key))

    def items(self):
        pages = self.client.get_paginator("scan").paginate(**NAMED, ConsistentRead=True)
        with self.entered():
            return {each["Artist"]["S"]: each for each in surely(pages.build_full_result)["Items"]}


class Ledger:
    """Clients put new items, delete old ones of any Region, and all overwrite one.

    An item whose last write got no answer is in neither set.
    """

    def __init__(self):
        self.there, self.gone = set(), set()
        self._numbers = itertools.count()

    @contextlib.contextmanager
    def written(self, regions):
        stopping = threading.Event()
        with ThreadPoolExecutor(len(regions)) as threads:
            clients = [threads.submit(self._write, each, stopping) for each in regions]
            try:
                yield
            finally:
                stopping.set()
                for each in clients:
                    each.result()

    def _write(self, region, stopping):
        chance = random.Random(region.name)
        steps = itertools.cycle((self._put, self._put, self._delete, self._contend))
        with region.entered():
            while not stopping.wait(PAUSE_SECONDS):
                try:
                    next(steps)(region.client, chance)
                    region.writes += 1
                except ClientError as error:
                    if error.response["ResponseMetadata"]["HTTPStatusCode"] < 500:
                        raise
                except BotoCoreError:
                    continue

    def _put(self, client, _):
        key = str(next(self._numbers))
        client.put_item(**NAMED, Item={"Artist": {"S": key}})
        self.there.add(key)

    def _delete(self, client, chance):
        key = chance.choice([*self.there] or ["none"])
        if "Item" in client.get_item(**NAMED, Key={"Artist": {"S": key}}):
            self.there.discard(key)
            client.delete_item(**NAMED, Key={"Artist": {"S": key}})
            self.gone.add(key)

    def _contend(self, client, _):
        item = {"Artist": {"S": "contended"}, "n": {"N": str(next(self._numbers))}}
        client.put_item(**NAMED, Item=item)

    def judge(self, regions):
        def agreed():
            first, *others = (each.items() for each in regions)
            return first if all(each == first for each in others) else time.sleep(0.5)

        held = wait_for(agreed, "all Regions hold the same", LIFE_SECONDS).keys()
        lost, resurrected = self.there - held, self.gone & held
        print(f"{len(self.there)} kept, {len(self.gone)} deleted: {lost=} {resurrected=}")
        assert (lost, resurrected) == (set(), set())
        assert self.there
        assert self.gone


def more_writes(regions):
    aims = [(each, each.writes + 8) for each in regions]
    wait_for(lambda: all(each.writes >= aim for each, aim in aims) or None, "writes", LIFE_SECONDS)


def list_regions(regions, listed, fields=None, **more):
    """`fields` has further fields of the entries, by Region."""
    entries = [
        {"name": each.name, "endpoint": each.endpoint, **(fields or {}).get(each, {})}
        for each in listed
    ]
    spec = {"tableName": NAMED["TableName"], "regions": entries, **more}
    for each in regions:
        each.apply(an_object("GlobalTable", spec))


def printed(field, message):
    return re.search(f"`{field}: ([^`]+)`", message)[1]


def until_active(regions):
    for each in regions:
        each.until("Active")


@pytest.fixture
def clusters(own_cluster, tmp_path):
    with contextlib.ExitStack() as stack:
        made = [own_cluster]
        for name in NAMES[1:]:
            made.append(Cluster(tmp_path / name).start())
            stack.callback(made[-1].end)
        yield made


@pytest.fixture
def network(clusters):
    with contextlib.closing(BetweenClusters(clusters)) as made:
        yield made


@pytest.fixture
def regions(clusters, network, stator_image, tmp_path):
    certificates = certificates_of_the_page(tmp_path / "certificates", NAMES)
    service = {"type": "NodePort", "nodePort": NODE_PORT}
    made, operators = [], []
    with contextlib.ExitStack() as stack:
        for port, (name, cluster) in enumerate(zip(NAMES, clusters, strict=True), 9_001):
            stack.enter_context(cluster.entered())
            kubectl = cluster.kubectl
            define_resources(kubectl)
            pool = Pool(cluster, stack.enter_context(kubectl.namespace("region")))
            files = f"--from-file={certificates / name}"
            kubectl("create", "secret", "generic", REGION["tlsSecretName"], files, pool.own)
            pool.make(region=REGION | {"name": name, "service": service})
            how = {"name": name, "words": ("--resync-seconds=60",)}
            operator = OperatorProcess(kubectl, pool.namespace, tmp_path, stator_image, **how)
            operators.append(stack.enter_context(operator))
            endpoint = network.expose(port, cluster, (cluster.nodes[0].address, NODE_PORT))
            made.append(Region(name, pool, endpoint, operator))
        for each in made:
            each.connect()
            stack.callback(each.client.close)
        yield made
        for each, operator in zip(made, operators, strict=True):
            print(
                operator.says()[-5_000:],
                each.kubectl("logs", "deployment/default-supervisor", "--all-pods"),
            )
        assert not any("the reconcile failed" in each.says() for each in operators)
        # The first cluster stays for other tests, and finalizers need the operator.
        made[0].delete_all("storagepools,globaltables,tables")


@pytest.mark.timeout(900, func_only=True)
def test_no_item_is_lost_or_comes_back_whatever_happens_to_a_region(regions, network):
    *staying, last = regions
    ledger = Ledger()
    for each in regions:
        each.apply(TABLE)
    list_regions(regions, regions)
    until_active(regions)
    assert f"{US} Active" in regions[0].kubectl("get", "gtbl")
    assert f":{EU}:" in regions[0].described()["TableArn"]

    with ledger.written(regions):
        more_writes(regions)
        network.cut()
        time.sleep(CUT_SECONDS)
        regions[0].until("Unreachable")
        more_writes(regions)
        # It goes down with writes that no other Region has.
        with last.entered():
            for node in last.pool.cluster.nodes:
                node.kill()
        network.mend()
        more_writes(staying)
        for node in last.pool.cluster.nodes:
            last.pool.cluster.start_node(node)
        until_active(regions)
        more_writes(regions)
    ledger.judge(regions)

    kept = last.items()
    list_regions(regions, staying)
    last.until("NotListed")
    with ledger.written(staying):
        more_writes(staying)
        assert last.items() == kept
        last.delete_all("globaltables,tables")
        last.apply(TABLE)
        list_regions(regions, regions)
        until_active(regions)
    with ledger.written(regions):
        more_writes(regions)
    ledger.judge(regions)


def replace_while_one_operator_is_late(regions, network, ledger):
    """The commit that gives the Region up stays in Git. One operator sees the replacement first."""
    prompt, late, lost = regions
    network.cut(lost.pool.cluster)
    lost_id = printed("givenUpTableId", prompt.until("Unreachable"))
    assert lost_id == lost.described()["TableId"]
    late.operator.kill()
    list_regions(regions, regions, {lost: {"givenUp": True, "givenUpTableId": lost_id}})
    prompt.until("Active")
    lost.until("GivenUp")
    time.sleep(2)  # Kubernetes dates a deletion in whole seconds, and an earlier one is refused.

    with ledger.written([prompt, late]):
        lost.delete_all("tables")
        lost.apply(TABLE)
        network.mend()
        lost.until("Active")
        more_writes([prompt, late])
    new_id = lost.described()["TableId"]

    with ledger.written(regions):
        more_writes(regions)
        with late.entered():
            late.operator.start()
        assert printed("givenUpTableId", late.until("AnotherTableId", "RemovalIgnored")) == new_id
        until_active(regions)
        more_writes(regions)
    ledger.judge(regions)


def remove_all_amid_a_backlog(regions, network, ledger):
    network.cut()
    backlog = [f"backlog {number}" for number in range(BACKLOG_ITEMS)]
    regions[1].put_all(backlog)
    ledger.there.update(backlog)
    with ledger.written(regions):
        more_writes(regions)

    for each in regions:
        each.kubectl("delete", "globaltables", "--all", "--wait=false")
    for each in regions:
        each.until("NoFullMember", "Ready")
    network.mend()
    for each in regions:
        each.until_gone("globaltables")

    assert not any("Replicas" in each.described() for each in regions)
    ledger.judge(regions)


@pytest.mark.thorough
@pytest.mark.timeout(900, func_only=True)
def test_commits_that_replace_and_remove_regions_lose_no_write(regions, network):
    ledger = Ledger()
    for each in regions:
        each.apply(TABLE)
    list_regions(regions, regions)
    until_active(regions)
    with ledger.written(regions):
        more_writes(regions)
    ledger.judge(regions)

    replace_while_one_operator_is_late(regions, network, ledger)
    remove_all_amid_a_backlog(regions, network, ledger)


@pytest.mark.thorough
@pytest.mark.timeout(900, func_only=True)
def test_a_strong_table_serves_where_two_regions_meet(regions, network):
    eu, us, witness = regions
    for each in (eu, us):
        each.apply(TABLE)
    strong = {"consistency": "Strong", "witness": {"region": witness.name}}
    list_regions(regions, regions, **strong)
    until_active(regions)
    eu.put("Nina")
    assert us.items().keys() == {"Nina"}

    network.cut(eu.pool.cluster)
    us.put("Ella")
    with eu.entered(), pytest.raises(ClientError, match="ServiceUnavailable"):
        eu.client.get_item(**NAMED, Key={"Artist": {"S": "Ella"}}, ConsistentRead=True)
    us.until("Unreachable")
    network.mend()
    assert eu.items().keys() == {"Nina", "Ella"}
    until_active(regions)
    assert witness.kubectl("get", "tables", "--output=name") == ""

    list_regions(regions, regions, **strong, keepOnly=eu.name)
    table_id = printed("keepOnlyTableId", us.until("TableIdMissing", "RemovalIgnored"))
    us.put("Ella")
    list_regions(regions, regions, **strong, keepOnly=eu.name, keepOnlyTableId=table_id)
    for each in regions:
        each.until("Dissolved")
    eu.put("Etta")
    assert eu.items().keys() == {"Nina", "Ella", "Etta"}


test_commits_that_replace_and_remove_regions_lose_no_write.__test__ = len(NAMES) == 3
test_a_strong_table_serves_where_two_regions_meet.__test__ = len(NAMES) == 3
