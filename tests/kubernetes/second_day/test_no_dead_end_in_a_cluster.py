"""A pool gets out of its corners in a real cluster, while the history of its clients is judged.

The tests share one pool and a fourth machine, which the last of them loses.
"""

import time
from contextlib import contextmanager

import pytest

from gateways import MORE, create_table
from operators import OperatorProcess, define_resources
from pools import ZONES, Pool, is_serving
from samples.sample_placement import REQUIRED
from stator_operator import naming
from testbed.cluster import MACHINE_CLASS, STORAGE_CLASS, Cluster
from testbed.volumes import ZONE

pytestmark = [pytest.mark.thorough, pytest.mark.timeout(900, func_only=True)]

TYPO = {"disk": "typo"}
LOCAL = {"size": "4Gi", "storageClassName": MACHINE_CLASS}


class Operated(Pool):
    """The pool, with its operator."""

    def await_that(self, is_so, seconds=480):
        """Wait, and print what the pool reports meanwhile."""
        deadline, before = time.monotonic() + seconds, None
        while not is_so():
            self.operator.restart_after_lost_lease()
            status = self.kubectl.get("storagepool", self.name, self.own).get("status", {})
            shown = ("Accepted", "Progressing", "FullyReplicated", "Ready")
            said = [it["message"] for it in status.get("conditions", ()) if it["type"] in shown]
            if said != before:
                print(time.strftime("%X"), before := said, flush=True)
            assert time.monotonic() < deadline, self.kubectl("get", "pods,pvc", self.own)
            time.sleep(2)

    def serving(self):
        return {name for name, pod in self.storage("pods").items() if is_serving(pod)}

    def unscheduled(self):
        return [pod for pod in self.storage("pods").values() if "nodeName" not in pod["spec"]]

    def volumes(self):
        specs = (each["spec"] for each in self.storage("pvc").values())
        return [(it["storageClassName"], it["resources"]["requests"]["storage"]) for it in specs]


@pytest.fixture(scope="module")
def pool(running_cluster, stator_image, tmp_path_factory):
    """A pool that was installed with a wrong nodeSelector, and then corrected."""
    if not isinstance(running_cluster, Cluster):
        pytest.skip("KUBECONFIG leads to somebody's cluster, which is not ours to hurt")
    kubectl, folder = running_cluster.kubectl, tmp_path_factory.mktemp("corners")
    with running_cluster.entered(), kubectl.namespace("corners") as namespace:
        define_resources(kubectl)
        made = Operated(running_cluster, namespace)
        with OperatorProcess(kubectl, namespace, folder, stator_image) as made.operator:
            made.operator.let_see_machines()
            volume = {"size": "5Gi", "storageClassName": STORAGE_CLASS}
            made.make(nodeSelector=TYPO, volume=volume, replaceAfterSeconds=60)
            made.await_that(lambda: len(made.unscheduled()) == 3)
            made.change(nodeSelector=None)
            made.await_that(lambda: len(made.serving()) == 3)
            made.wait_until_well()
            with made.client() as client:
                create_table(client)
            yield made
            assert "Traceback" not in made.operator.says()
            made.remove()


@contextmanager
def under_load(pool, folder, seed):
    with pool.gateway() as gateway, gateway.under_load(folder, seed) as load:
        load.wait_for_success(60, MORE)
        yield load
        pool.wait_until_well()
        load.wait_for_success(60, MORE)


@contextmanager
def keeping_three_copies(pool):
    """The operator posts this Event whenever it sees a partition without three serving copies."""
    before = pool.events("ReplicasLacking")
    yield
    assert pool.events("ReplicasLacking") == before


def test_a_wrong_node_selector_stops_one_pod_and_costs_no_volume(pool, tmp_path):
    claims = pool.uids("pvc")
    with under_load(pool, tmp_path, seed=1):
        pool.change(nodeSelector=TYPO)
        pool.await_that(pool.unscheduled)
        time.sleep(70)  # longer than replaceAfterSeconds
        assert len(pool.serving()) == 2
        pool.change(nodeSelector=None)
        pool.await_that(lambda: len(pool.serving()) == 3)
    assert pool.uids("pvc") == claims


def test_a_volume_that_cannot_be_mounted_for_a_while_gets_a_spare_pod_and_is_kept(pool, tmp_path):
    claims, pod = pool.uids("pvc"), pool.pod(ZONES[0])
    volume = pool.storage("pvc")[f"data-{pod}"]["spec"]["volumeName"]
    folder = pool.cluster.folder / "volumes" / volume
    with under_load(pool, tmp_path, seed=4):
        hidden = folder.rename(folder.with_name("hidden"))
        pool.kubectl("delete", "pod", pod, pool.own)
        pool.await_that(lambda: f"default-{ZONES[0]}-1" in pool.serving(), 180)
        hidden.rename(folder)
        pool.await_that(lambda: pool.uids("pvc") == claims)


def test_the_volumes_get_another_class_and_shrink(pool, tmp_path):
    with under_load(pool, tmp_path, seed=2), keeping_three_copies(pool):
        pool.change(volume=LOCAL)
        pool.await_that(lambda: pool.volumes() == [(MACHINE_CLASS, "4Gi")] * 3)


def test_a_zone_is_exchanged_and_its_machine_is_lost_with_two_pods(pool, stator_image, tmp_path):
    cluster, kubectl = pool.cluster, pool.kubectl
    (third,) = [each for each in cluster.nodes if each.zone == ZONES[2]]
    fourth = cluster.add_node("zone-4")
    cluster.wait_until_ready(fourth)
    fourth.tag(stator_image, f"{stator_image}-own")
    # New zones restart the pool's only gateway, which must not go to the machine that will be lost.
    staying = {"matchExpressions": [{"key": ZONE, "operator": "In", "values": [*ZONES[:2]]}]}
    gateway = {"affinity": {"nodeAffinity": {REQUIRED: {"nodeSelectorTerms": [staying]}}}}
    with under_load(pool, tmp_path, seed=3) as load:
        with keeping_three_copies(pool):
            pool.change(zones=[*ZONES[:2], "zone-4"], volume=LOCAL, gateway=gateway)
            pool.await_that(lambda: f"default-{third.zone}" not in pool.storage("statefulsets"))
        pool.change(podsPerZone=2)
        pool.await_that(lambda: len(pool.serving()) == 6)
        pool.wait_until_well()

        before = pool.uids("pvc")
        cluster.lose_node(fourth)
        # The Node stays at first. Kubernetes would evict its pods like this after five minutes.
        on_it = f"--field-selector=spec.nodeName={fourth.name}"
        kubectl("delete", "pods", on_it, "--grace-period=1", "--wait=false", pool.own)
        kubectl("label", "node", third.name, f"{ZONE}=zone-4", "--overwrite")
        try:
            load.wait_for_success(60, MORE)
            replaced = lambda: {name for name, _ in before.items() - pool.uids("pvc").items()}
            pool.await_that(lambda: "default-zone-4-2" in pool.serving())
            assert not replaced()  # They may be sound, and the spare pod has no replicas yet.
            kubectl("delete", "node", fourth.name)
            regular = {name.removeprefix("data-") for name in before if third.zone not in name}
            pool.await_that(lambda: len(replaced()) == 2 and pool.serving() == regular)
        finally:
            kubectl("delete", "node", fourth.name, "--ignore-not-found")
            kubectl("label", "node", third.name, f"{ZONE}={third.zone}", "--overwrite")
    assert replaced() == {"data-default-zone-4-0", "data-default-zone-4-1"}
    budget = ("poddisruptionbudget", naming.storage_service_name(pool.name), pool.own)
    pool.await_that(lambda: kubectl.get(*budget)["status"]["disruptionsAllowed"] == 1, 60)
