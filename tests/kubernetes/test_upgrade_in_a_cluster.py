"""From 0.5.0, with its own chart and image, to today's: `helm upgrade`, under checked load."""

from __future__ import annotations

import time

import pytest

import table_specs
from example_trigger import apply_the_example
from gateways import MORE, TABLE, create_table, flood_a_small_table, is_there
from installation import POOL, ROLLED_SECONDS, Installation, archive_in, put_secret
from operators import SETTLED_SECONDS
from pools import LIFE_SECONDS, Pool
from released import releases
from resource_changes import an_object
from samples.sample_regions import EU, REGION, US, certificates_of_the_page
from stator_operator import naming
from stator_operator.migrations.checks import CHECK
from support.backups.s3_server import CREDENTIALS, S3Server
from support.blackbox import surely, wait_for
from testbed.chart import CHART, RELEASE, Helm, HelmFailed
from testbed.images import BUSYBOX, RELEASED
from testbed.nodes import GATEWAY

pytestmark = pytest.mark.timeout(3 * ROLLED_SECONDS, func_only=True)

OLD_IMAGE = RELEASED.format(releases.LATEST)
QUICK = {"settledSeconds": SETTLED_SECONDS}
CONSENT = {"allowStopFor": "0.6.0"}
OUTAGE_SECONDS_MAX = 120  # a minute, and the pods' start on a busy machine


@pytest.fixture
def installed(own_cluster, stator_image, helm3, tmp_path):
    """An installation that is yet to be applied. It is removed at the end."""
    with own_cluster.kubectl.namespace("upgrade") as namespace:
        made = Installation(own_cluster, Helm(helm3, tmp_path, own_cluster.kubeconfig), namespace)
        yield made
        print(made.kubectl("get", "pods,storagepools", made.own), made.operator_log())
        made.remove()


def old_chart():
    return releases.source(releases.LATEST) / "charts" / "stator"


def apply(pool, kind, spec, name="one"):
    pool.kubectl.apply(an_object(kind, spec, name), namespace=pool.namespace)


def until(pool, condition, *objects):
    pool.kubectl.wait(f"condition={condition}", *objects, pool.own, seconds=LIFE_SECONDS)


def status_of(pool, name):
    return pool.kubectl.get(name, pool.own)["status"]


def put_song(pool, artist):
    with pool.client() as client:
        surely(client.put_item, TableName="Music", Item={"Artist": {"S": artist}})


def wait_for_songs(pool, *artists):
    def are_there():
        items = surely(client.scan, TableName="Music", ConsistentRead=True)["Items"]
        return {each["Artist"]["S"] for each in items} == set(artists) or time.sleep(0.5)

    with pool.client() as client:
        wait_for(are_there, f"{pool.namespace} has {artists}", LIFE_SECONDS)


def order_arrives(pool, client, product):
    item = {"customerId": "ann", "orderId": product, "productId": product}
    surely(client.put_item, TableName="Orders", Item={k: {"S": v} for k, v in item.items()})

    def has_arrived():
        log = pool.kubectl("logs", "deployment/order-handler", pool.own)
        return f": {product}" in log or time.sleep(0.5)

    wait_for(has_arrived, f"the order of {product} arrives", LIFE_SECONDS)


def is_stopping(pool):
    pods = pool.storage("pods").values()
    is_old = (pod["spec"]["containers"][0]["image"] == OLD_IMAGE for pod in pods)
    return not all(is_old) or any("deletionTimestamp" in pod["metadata"] for pod in pods) or None


@pytest.fixture
def regions(installed, tmp_path):
    """Two Regions of 0.5.0 under one operator. The first has an archive."""
    kubectl = installed.kubectl
    certificates = certificates_of_the_page(tmp_path / "certificates", (EU, US))
    with S3Server(tmp_path / "s3", GATEWAY) as store, kubectl.namespace("region") as other:
        eu, us = Pool(installed.cluster, installed.namespace), Pool(installed.cluster, other)
        for pool, name in ((eu, EU), (us, US)):
            files = f"--from-file={certificates / name}"
            kubectl("create", "secret", "generic", REGION["tlsSecretName"], files, pool.own)
        put_secret(eu, "keys", {"keys": "5a" * 32})
        put_secret(eu, "store", CREDENTIALS)
        spec = {"archive": archive_in(store), "region": REGION}
        namespaces = [eu.namespace, us.namespace]
        installed.apply("install", old_chart(), OLD_IMAGE, spec, namespaces=namespaces, **QUICK)
        us.make(region=REGION | {"name": US}, resources=POOL["resources"])
        yield eu, us, {"spec": spec, "namespaces": namespaces, **QUICK}
        kubectl.delete_pools(us.own)


def fill(eu, us, client, image, folder):
    """Give the Regions a GlobalTable, and the first a Backup and a Trigger."""
    members = [
        {"name": name, "endpoint": f"default-region.{pool.namespace}.svc:8002"}
        for name, pool in ((EU, eu), (US, us))
    ]
    for pool in (eu, us):
        apply(pool, "Table", table_specs.plain())
        apply(pool, "GlobalTable", {"tableName": "Music", "regions": members})
    apply_the_example(eu, image, folder)
    create_table(client)
    surely(client.put_item, TableName=TABLE, Item={"pk": {"S": "before"}})
    apply(eu, "Backup", {"tableName": TABLE})
    until(eu, "Ready", "trigger/new-orders")
    order_arrives(eu, client, "jam")
    until(eu, "Succeeded", "backup/one")
    until(us, "Replicating", "globaltable/one")
    put_song(us, "Nina")
    wait_for_songs(eu, "Nina")


def pod_uids(pool):
    return {each["metadata"]["uid"] for each in pool.kubectl.items("pods", pool.own)}


def says_that_it_waits(pool, name):
    wait_for(lambda: "until it is upgraded" in str(status_of(pool, name)) or None, name, 90)


def test_pools_of_0_5_0_are_upgraded_with_a_short_stop(installed, regions, stator_image, tmp_path):
    eu, us, values = regions
    eu.wait_until("Ready")
    with eu.gateway() as gateway, gateway.client() as client:
        fill(eu, us, client, stator_image, tmp_path / "page")
        with gateway.iam() as iam:
            iam.create_user(UserName="before")
        volumes, old_pods = installed.volumes(), pod_uids(us)
        mapping = status_of(eu, "trigger/new-orders")["uuid"]
        us.change(image=OLD_IMAGE)  # The second Region stays old for now.

        with gateway.under_load(tmp_path, seed=1) as load:
            installed.apply("upgrade", CHART, stator_image, top=CONSENT, **values)
            wait_for(lambda: is_stopping(eu), "the pool stops", ROLLED_SECONDS)
            installed.kill_operator()
            installed.wait_until_all_run(stator_image)
            load.wait_for_success(60, MORE)
        outage = load.longest_pause(load.began)
        print(f"{outage:.1f} s without an acknowledged write, with the operator killed")
        assert outage < OUTAGE_SECONDS_MAX

        us.wait_until("Upgrading", "False", "UpgradeRefused")
        put_song(eu, "Ella")
        put_song(us, "Etta")
        wait_for_songs(us, "Nina", "Etta")
        says_that_it_waits(us, "table/one")
        says_that_it_waits(us, "globaltable/one")
        assert us.events("OldRelease") and pod_uids(us) == old_pods
        us.change(image=None)

        assert is_there(client, "before")
        with gateway.iam() as iam:
            assert [each["UserName"] for each in surely(iam.list_users)["Users"]] == ["before"]
        order_arrives(eu, client, "tea")
        restore = {"source": {"backup": "one"}, "tableName": "Restored", "pool": "default"}
        apply(eu, "Restore", restore)
        until(eu, "Succeeded", "restore/one")
        restored = surely(client.scan, TableName="Restored", ConsistentRead=True)["Items"]
        assert restored == [{"pk": {"S": "before"}}]
        assert flood_a_small_table(client, "After") is not None, "it throttles, as it did"
    us.wait_until_well()
    for pool in (eu, us):
        wait_for_songs(pool, "Nina", "Ella", "Etta")
        until(pool, "Replicating", "globaltable/one")
        until(pool, "Finalized", "storagepool/default")
    until(eu, "Ready", "tables,triggers", "--all")
    assert status_of(eu, "trigger/new-orders")["uuid"] == mapping
    assert installed.volumes() == volumes


@pytest.mark.thorough
def test_the_operator_of_0_5_0_cannot_harm_an_upgraded_pool(installed, stator_image, tmp_path):
    pool, kubectl = Pool(installed.cluster, installed.namespace), installed.kubectl

    def workloads():
        found = kubectl.items("statefulsets,deployments", "--selector=stator.dev/pool", pool.own)
        return {each["metadata"]["uid"]: each["spec"] for each in found}

    encrypted = {"encryption": {"keysSecretName": "keys"}}
    put_secret(pool, "keys", {"keys": "5a" * 32})
    installed.apply("install", old_chart(), OLD_IMAGE, encrypted, **QUICK)
    installed.wait_until_all_run(OLD_IMAGE)
    with pool.gateway() as gateway, gateway.client() as client:
        create_table(client)
        with gateway.under_load(tmp_path, seed=1) as load:
            pods, line = pool.uids("pods"), " ".join(gateway.key)
            put_secret(pool, "default-access-keys", {"access-keys": f"{line}\nThat is all.\n"})
            installed.apply("upgrade", CHART, stator_image, encrypted, top=CONSENT, **QUICK)
            pool.wait_until("Upgrading", "False", "UpgradeRefused")
            assert "line 2" in pool.events("UpgradeRefused")[0] and pool.uids("pods") == pods

            put_secret(pool, "default-access-keys", {"access-keys": line})
            kubectl("delete", "pods", f"--selector={naming.COMPONENT_LABEL}={CHECK}", pool.own)
            installed.wait_until_all_run(stator_image)
            pool.wait_until_well()
            print(f"{load.longest_pause(load.began):.1f} s without an acknowledged write")

            before, rollback = workloads(), ("rollback", RELEASE, "1", pool.own)
            with pytest.raises(HelmFailed, match="is finalized, so an older release cannot open"):
                installed.helm(*rollback)
            installed.remove_rollback_protection()
            installed.helm(*rollback)
            installed.let_older_operator_in()
            pool.wait_until("Accepted", "False", "NameTaken")
            pool.change(volume={"storageClassName": "another"}, podsPerZone=2)
            pool.wait_until("Accepted", "False", "NameTaken")
            kubectl("delete", "pod", pool.pod("zone-1"), pool.own)
            pool.wait_until_ready(pool.pod("zone-1"))
            load.wait_for_success(60, MORE)
            assert workloads() == before
            pool.wait_until("FullyReplicated", "Unknown")  # No supervisor answers it.

            pool.change(volume=POOL["volume"], podsPerZone=1)
            pods = pool.uids("pods")
            installed.apply("upgrade", CHART, stator_image, encrypted, top=CONSENT, **QUICK)
            pool.wait_until_well()
            assert pool.uids("pods") == pods


@pytest.mark.thorough
def test_pools_take_turns_and_a_faulty_image_reaches_only_one(installed, stator_image):
    kubectl, own, image = installed.kubectl, installed.own, f"{stator_image}-later"
    installed.cluster.tag(stator_image, image)
    installed.apply("install", CHART, stator_image, **QUICK)
    first, second = (Pool(installed.cluster, installed.namespace, it) for it in ("default", "b"))
    second.make()
    for pool in (first, second):
        pool.wait_until_well()

    def images():
        """Those of each pool's pods."""
        time.sleep(1)
        found = {first.name: set(), second.name: set()}
        for pod in kubectl.items("pods", f"--selector={naming.POOL_LABEL}", own):
            if "deletionTimestamp" not in pod["metadata"]:
                name = pod["metadata"]["labels"][naming.POOL_LABEL]
                found[name].add(pod["spec"]["containers"][0]["image"])
        return found

    def mixed_pools():
        found = images().values()
        mixed = sum(len(each) > 1 for each in found)
        assert mixed <= 1, found
        return mixed

    def are_upgraded():
        return not mixed_pools() and all(it == {image} for it in images().values())

    installed.apply("upgrade", CHART, image, **QUICK)
    wait_for(lambda: mixed_pools() or None, "a pool rolls", ROLLED_SECONDS)
    installed.kill_operator()
    wait_for(lambda: are_upgraded() or None, "both are upgraded", 2 * ROLLED_SECONDS)
    for pool in (first, second):
        pool.wait_until_well()

    storage = first.uids("pods")
    first.change(image=BUSYBOX)
    first.wait_until("Upgrading")
    second.change(image=BUSYBOX)
    first.wait_until("Upgrading", "True", "RollStalled")
    second.wait_until("Upgrading", "False", "UpgradeQueued")
    stalls = wait_for(lambda: first.events("RollStalled") or None, "the Event of the stall")
    assert "the new pod default-" in stalls[0]
    assert (first.uids("pods"), images()[second.name]) == (storage, {image})

    for pool in (second, first):
        pool.change(image=None)
        pool.wait_until_well()
    assert first.uids("pods") == storage
