"""`make kind`, from nothing to two Regions and back. Each test goes on from the one before it."""

from __future__ import annotations

import contextlib
import json
import shutil
import time
from pathlib import Path

import pytest
from releasing.artifacts import build_for_kubernetes

from stator_operator.objects.pod import HEALTH_PORT
from stator_operator.objects.stateful_set import FRAMES_PORT
from support.blackbox import ROOT, boto3_client, surely, wait_for
from testbed.addons import network_policies
from testbed.kubectl import Kubectl
from testbed.stand_in_images import NODE

pytestmark = pytest.mark.timeout(1800, func_only=True)

NAME = "stator-test"
NAMESPACE = "stator-system"
# Somebody's current context, which must stay as it is.
KUBECONFIG = """\
apiVersion: v1
kind: Config
current-context: production
contexts: [{name: production, context: {cluster: production, namespace: shop}}]
"""
CONNECT = "import socket, sys; socket.create_connection((sys.argv[1], int(sys.argv[2])), 5)"


class Laptop:
    """A clone, and a person with a kubeconfig of their own."""

    def __init__(self, engine, clone):
        self.engine, self.clone = engine, clone
        self.kubeconfig = clone.parent / "kubeconfig"
        self.kubeconfig.write_text(KUBECONFIG)

    def make(self, *words):
        began = time.monotonic()
        theirs = (f"KUBECONFIG={self.kubeconfig}", "HELM_KUBECONTEXT=production")
        ours = [f"KIND_NAME={NAME}", *([f"KIND_NODE_IMAGE={NODE}"] if self.engine.is_own else [])]
        said = self.engine("env", *theirs, "make", *words, *ours, at=self.clone)
        print(said, f"make {' '.join(words)}: {time.monotonic() - began:.0f} s")
        assert self.kubeconfig.read_text() == KUBECONFIG
        return said

    def shell(self, command, cluster=1):
        """As the last lines of `make kind` say it."""
        return self.engine("bash", "-ec", f". .kind/{NAME}-{cluster}.env; {command}", at=self.clone)

    def pods(self):
        asked = "kubectl get pods -l app.kubernetes.io/name=stator -o json"
        pods = json.loads(self.shell(f"{asked} --field-selector status.phase=Running"))["items"]
        return {each["metadata"]["name"]: each for each in pods}

    @contextlib.contextmanager
    def client(self, cluster=1):
        asked = 'printf "%s\\n" "$KUBECONFIG" "$AWS_ACCESS_KEY_ID" "$AWS_SECRET_ACCESS_KEY"'
        kubeconfig, *key = self.shell(asked, cluster).splitlines()
        program = shutil.which("kubectl", path=self.engine.environment["PATH"])
        kubectl = Kubectl(Path(program), Path(kubeconfig))
        with (
            kubectl.forward("svc/default-gateway", 8000, NAMESPACE) as port,
            contextlib.closing(boto3_client(f"http://127.0.0.1:{port}", *key)) as client,
        ):
            yield client

    def put(self, customer, cluster=1):
        with self.client(cluster) as client:
            surely(client.put_item, TableName="Customers", Item={"customerId": {"S": customer}})

    def customers(self, cluster=1, table="Customers"):
        with self.client(cluster) as client:
            items = surely(client.scan, TableName=table, ConsistentRead=True)["Items"]
        return {each["customerId"]["S"] for each in items}


@pytest.fixture(scope="module")
def laptop(engine, clone):
    made = Laptop(engine, clone)
    enforced = network_policies.enforced(engine, clone / ".kind")
    made.make("kind-down")
    try:
        with enforced if engine.is_own else contextlib.nullcontext():
            yield made
    finally:
        made.make("kind-down")


def uids(pods):
    return {each["metadata"]["uid"] for each in pods.values()}


def test_it_makes_a_pool_in_three_zones_with_a_table_and_says_how_to_reach_it(laptop):
    said = laptop.make("kind")

    assert f". .kind/{NAME}-1.env" in said
    pods = laptop.pods()
    assert len({pods[f"default-zone-{zone}-0"]["spec"]["nodeName"] for zone in "123"}) == 3
    laptop.put("Nina")
    assert laptop.customers() == {"Nina"}


def test_the_packaged_chart_serves_a_table_from_outside_the_clone(laptop, tmp_path):
    """`make kind` has loaded the image. Its operator makes way for the package's."""
    helm = shutil.which("helm", path=laptop.engine.environment["PATH"])
    build_for_kubernetes(tmp_path, tmp_path, helm, {})
    (chart,), table = tmp_path.glob("*.tgz"), tmp_path / "table.yaml"
    example = (ROOT / "examples/manifests/table.yaml").read_text()
    table.write_text(example.replace("Customers", "Guests").replace("customers", "guests"))
    there = f"cd '{tmp_path}';"

    laptop.shell(f"{there} helm get values stator -o yaml > values.yaml; helm uninstall stator")
    laptop.shell(f"{there} helm install stator {chart.name} --skip-crds --values values.yaml")
    laptop.shell(f"{there} kubectl apply -f table.yaml")
    laptop.shell("kubectl wait --for=condition=Ready table/guests --timeout=5m")

    with laptop.client() as client:
        surely(client.put_item, TableName="Guests", Item={"customerId": {"S": "Ella"}})
    assert laptop.customers(table="Guests") == {"Ella"}
    trial = "kubectl apply --server-side --force-conflicts --dry-run=server"
    assert "deployment.apps/stator-operator" in laptop.shell(f"{there} {trial} -f stator-*.yaml")


def test_network_policies_are_enforced(laptop):
    """The operator may ask a storage pod for its health, and may send it no frames."""
    pods = laptop.pods()
    address = pods["default-zone-1-0"]["status"]["podIP"]
    (operator,) = (name for name in pods if "operator" in name)

    def connect(port):
        run = f"kubectl exec {operator} -- python3 -c '{CONNECT}' {address} {port}"
        return laptop.shell(f"{run} 2>&1 && echo connected || true")

    assert connect(HEALTH_PORT) == "connected\n"
    assert "timed out" in connect(FRAMES_PORT)


def test_without_a_change_a_second_run_restarts_nothing(laptop):
    before = uids(laptop.pods())

    laptop.make("kind")

    assert uids(laptop.pods()) == before


def test_after_a_change_of_the_code_every_pod_runs_it_and_the_items_are_kept(laptop):
    (laptop.clone / "node" / "stator_node" / "changed.py").write_text("print('changed')\n")

    laptop.make("kind")

    for name in laptop.pods():
        run = f"kubectl exec {name} -- python3 -m stator_node.changed"
        assert laptop.shell(run) == "changed\n"
    assert laptop.customers() == {"Nina"}


def test_with_an_archive_a_backup_and_its_restore_work_at_once(laptop):
    laptop.make("kind", "ARCHIVE=1")

    for example in ("backup", "restore"):
        file = f"-f examples/backups/{example}.yaml"
        laptop.shell(f"kubectl apply {file}")
        laptop.shell(f"kubectl wait {file} --for=condition=Succeeded --timeout=5m")

    assert laptop.customers(table="CustomersRestored") == {"Nina"}


def test_with_two_regions_items_go_both_ways_and_the_archive_stays(laptop):
    laptop.make("kind", "REGIONS=2")

    laptop.put("Ella", cluster=2)
    laptop.put("Etta", cluster=1)

    def agree():
        return laptop.customers(1) == laptop.customers(2) == {"Nina", "Ella", "Etta"} or None

    wait_for(agree, "all items in both Regions", 120)
    assert laptop.shell("kubectl get storagepool default -o jsonpath={.spec.archive.url}")


def test_kind_down_leaves_nothing(laptop):
    assert NAME in laptop.engine("kind", "get", "clusters")

    laptop.make("kind-down")

    assert NAME not in laptop.engine("kind", "get", "clusters")
    assert NAME not in laptop.engine("docker", "images", "localhost/stator")
    assert not (laptop.clone / ".kind").exists()
