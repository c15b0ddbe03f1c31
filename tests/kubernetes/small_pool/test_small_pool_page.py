"""The small production pool is made by its page's steps, and serves its load with a zone lost.

Each container's memory is limited to its request. With `-s`, the test prints what each has used.
The page's figures are those of the thorough variant. It writes 200,000 items of 1 KB, fills up to
5 GB with items of 350 KB, backs them up, and sends the load by HTTPS to the small items.
"""

from __future__ import annotations

import asyncio
import contextlib
import shutil
import time
from collections import Counter
from functools import partial

import pytest
import yaml
from botocore.credentials import Credentials

from cluster_pages import NAMESPACE, OWN, run_blocks, wait_until_namespace_is_free
from docs.pages import ROOT, blocks
from resource_changes import an_object
from small_pool.container_use import ContainerUse
from small_pool.page import PAGE, TOTAL, VALUES, stated_sizes
from small_pool.steady_load import OK, READS, TABLE, WRITES, steady_load
from stator_operator.resources.quantity import amount
from support.backups.s3_server import BUCKET, CREDENTIALS, REGION, S3Server
from support.blackbox import wait_for
from testbed.addons.admission import ANY_USER_LABEL
from testbed.chart import RELEASE, Helm
from testbed.cluster import STORAGE_CLASS
from testbed.kubectl import KubectlFailed
from testbed.nodes import GATEWAY

COMPONENT = "app.kubernetes.io/component"
SIZES = {name: requests for name, (_, requests) in stated_sizes().items()}


def readers_values(image, store):
    """The page's values with what is the reader's, and with limits."""

    def capped(component):
        return {"requests": SIZES[component], "limits": {"memory": SIZES[component]["memory"]}}

    values = yaml.safe_load(VALUES.read_text())
    values["image"]["repository"], _, values["image"]["tag"] = image.rpartition(":")
    spec = values["pool"]["spec"]
    spec["volume"]["storageClassName"] = STORAGE_CLASS
    spec["archive"] |= {"url": f"s3://{BUCKET}/stator", "endpoint": store.url, "region": REGION}
    spec["resources"] = capped("storage")
    spec["gateway"]["resources"] = capped("gateway")
    spec["supervisor"] = {"resources": capped("supervisor")}
    return values | {"operator": {"resources": capped("operator")}}


@pytest.fixture
def installed(own_cluster, stator_image, helm, definition_of, tmp_path):
    """What the page's steps have printed. Their files are in `tmp_path`."""
    kubectl = own_cluster.kubectl
    monitoring = [definition_of(kind) for kind in ("PodMonitor", "PrometheusRule")]
    making_keys, *steps = (block for block in blocks(PAGE) if block.in_cluster)
    (tmp_path / "charts").symlink_to(ROOT / "charts")
    examples = shutil.copytree(VALUES.parent, tmp_path / "examples" / VALUES.parent.name)
    key_id, secret = CREDENTIALS.values()
    shell = {"STORE_KEY_ID": key_id, "STORE_SECRET": secret}
    wait_until_namespace_is_free(kubectl)
    kubectl.apply(*monitoring)
    with S3Server(tmp_path / "s3", GATEWAY) as store:
        (examples / VALUES.name).write_text(yaml.safe_dump(readers_values(stator_image, store)))
        try:
            run_blocks([making_keys], tmp_path, kubectl)
            # The page has the chart's default fsGroup, which is for clusters that assign none.
            kubectl("label", "namespace", NAMESPACE, f"{ANY_USER_LABEL}=true")
            yield run_blocks(steps, tmp_path, kubectl, {"helm": helm}, shell)
        finally:
            print(kubectl("get", "pods,stator", OWN))
            uninstall(own_cluster, Helm(helm, tmp_path, own_cluster.kubeconfig))
            kubectl("delete", "crd", *(crd["metadata"]["name"] for crd in monitoring))
    shutil.rmtree(tmp_path / "s3")


def uninstall(cluster, helm):
    kubectl = cluster.kubectl
    for node in cluster.nodes:
        if not node.is_running():
            cluster.start_node(node)
            cluster.wait_until_ready(node)
    helm("uninstall", RELEASE, OWN, "--wait", "--ignore-not-found")
    kubectl.delete_pools(OWN)

    def is_deleted():
        """The API server applies the chart's protection for a moment after its removal."""
        with contextlib.suppress(KubectlFailed):
            return kubectl("delete", "namespace", NAMESPACE, "--wait=false")

    wait_for(is_deleted, "the namespace may be deleted")


class Containers:
    """The running containers of the namespace, with the most memory that each has allocated."""

    def __init__(self, cluster):
        self._kubectl = cluster.kubectl
        self.pods = self._running()
        self.uses = {name: ContainerUse(cluster, pod) for name, pod in self.pods.items()}
        self.peaks = Counter()

    def _running(self):
        pods = self._kubectl.items("pods", "--field-selector=status.phase=Running", OWN)
        return {pod["metadata"]["name"]: pod for pod in pods}

    def forget(self, node):
        for name, pod in self.pods.items():
            if pod["spec"]["nodeName"] == node.name:
                del self.uses[name]

    async def watch(self):
        while True:
            for name, use in self.uses.items():
                self.peaks[name] = max(self.peaks[name], use.allocated_bytes())
            await asyncio.sleep(0.2)

    @contextlib.asynccontextmanager
    async def measured(self, what):
        """Print what each uses meanwhile. None may be killed or restarted."""
        began = time.monotonic()
        before = {name: use.cpu_seconds() for name, use in self.uses.items()}
        self.peaks.clear()
        watching = asyncio.create_task(self.watch())
        yield
        watching.cancel()
        seconds, running = time.monotonic() - began, self._running()
        print(f"\n{what}, {seconds:.0f} s")
        for name, use in self.uses.items():
            (status,) = running[name]["status"]["containerStatuses"]
            assert status["restartCount"] == 0, status
            assert use.memory_kills() == 0, name
            cores = (use.cpu_seconds() - before[name]) / seconds
            print(f"  {name:40} {1000 * cores:4.0f}m {self.peaks[name] >> 20:4}Mi", flush=True)


def set_recovery(kubectl, enabled):
    patch = f'--patch={{"spec": {{"pointInTimeRecovery": {{"enabled": {enabled}}}}}}}'
    kubectl("patch", "table/customers", "--type=merge", patch, OWN)
    kubectl.wait("condition=Ready", "table/customers", OWN)


def lose_leaders_zone(cluster, containers):
    """Cut the power of the zone that leads the table. Returns when Kubernetes has noticed."""
    kubectl = cluster.kubectl
    partition, *_ = kubectl.items("partitions", f"--field-selector=spec.tableName={TABLE}", OWN)
    machine = containers.pods[partition["status"]["leader"]]["spec"]["nodeName"]
    (node,) = [node for node in cluster.nodes if node.name == machine]
    containers.forget(node)
    node.kill()

    def is_out_of_service():
        selector = "--selector=kubernetes.io/service-name=default-gateway"
        (addresses,) = kubectl.items("endpointslices", selector, OWN)
        ready = [found for found in addresses["endpoints"] if found["conditions"]["ready"]]
        return all(found["nodeName"] != machine for found in ready) or None

    wait_for(is_out_of_service, "the lost gateway gets no connections", 120)
    time.sleep(2)  # kube-proxy follows within a second.


@pytest.mark.parametrize(
    "small_items, total_bytes, seconds",
    [
        pytest.param(5_000, 20e6, 10, id="20 MB", marks=pytest.mark.timeout(600, func_only=True)),
        pytest.param(
            200_000,
            5e9,
            60,
            id="5 GB",
            marks=[pytest.mark.thorough, pytest.mark.timeout(3_600, func_only=True)],
        ),
    ],
)
def test_the_pool_serves_its_load_within_its_memory_with_a_zone_lost(
    own_cluster, installed, tmp_path, small_items, total_bytes, seconds
):
    kubectl, containers = own_cluster.kubectl, Containers(own_cluster)
    print(installed)
    assert "restored all 10 items" in installed
    assert "Pool default is well." in installed and "For production, it lacks" not in installed
    assert len(kubectl.items("podmonitors,prometheusrules", OWN)) == 3
    assert len(containers.pods) == stated_sizes()[TOTAL][0]
    for name, pod in containers.pods.items():
        size = SIZES[pod["metadata"]["labels"][COMPONENT]]
        assert containers.uses[name].limit_bytes() == amount(size["memory"]), name
    variables = dict(line.split("=", 1) for line in (tmp_path / "shop.env").read_text().split())
    key = Credentials(variables["AWS_ACCESS_KEY_ID"], variables["AWS_SECRET_ACCESS_KEY"])
    all_served = {OK: seconds * (WRITES + READS)}

    async def scene(address):
        connected = partial(steady_load, address, key, tmp_path / "ca.crt", small_items)
        async with connected() as load:
            set_recovery(kubectl, "false")  # The changes would double the disk that the test needs.
            async with containers.measured("filling"):
                await load.fill(total_bytes)
            set_recovery(kubectl, "true")
            backup = an_object("Backup", {"tableName": TABLE}, "filled")
            kubectl.apply(backup, namespace=NAMESPACE)
            async with containers.measured("archiving all items"):
                await asyncio.to_thread(
                    kubectl.wait, "condition=Succeeded", "bak/filled", OWN, seconds=1_800
                )
            async with containers.measured("the load in three zones"):
                assert await load.run(seconds) == all_served
        lose_leaders_zone(own_cluster, containers)
        async with connected() as load, containers.measured("the load with a zone lost"):
            assert await load.run(seconds) == all_served

    with own_cluster.reached("default-gateway", [8000], NAMESPACE) as (address,):
        asyncio.run(scene(address))
