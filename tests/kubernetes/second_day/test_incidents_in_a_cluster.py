"""Three incidents, each diagnosed from its alert by the commands of that alert's runbook alone."""

import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager, suppress
from pathlib import Path

import pytest
import yaml

from cluster_pages import run_page_in
from docs.pages import ROOT
from gateways import create_table
from operators import OperatorProcess, define_resources
from pools import ZONES, Pool
from support.access.access_policies import allow, document
from support.blackbox import Connection, surely, wait_for
from testbed.addons.prometheus import job_of, pods_of, prometheus
from testbed.chart import CHART, RELEASE, Helm

RULES = yaml.safe_load((CHART / "monitoring" / "alerts.yaml").read_text())["groups"][0]["rules"]
UNITS = {"ReadCapacityUnits": 100, "WriteCapacityUnits": 2}
SECONDS = 120

pytestmark = [pytest.mark.thorough, pytest.mark.timeout(400, func_only=True)]


class OnCall:
    """What a person who is paged has: Prometheus with the chart's alerts, and the manual."""

    def __init__(self, pool, gateway, ask, folder):
        self.pool, self.gateway, self._ask, self._folder = pool, gateway, ask, folder

    def alerts(self, name):
        """The labels of each alert whose condition holds. Its `for` is not waited for."""
        (rule,) = (each for each in RULES if each["alert"] == name)
        return [labels for labels, _ in self._ask(rule["expr"])]

    def paged(self, name):
        """Wait for the alert. Returns its labels, and what the commands of its runbook print."""
        (labels,) = wait_for(lambda: self.alerts(name) or None, name, SECONDS)
        (rule,) = (each for each in RULES if each["alert"] == name)
        page = ROOT / rule["annotations"]["runbook_url"].partition("#")[0]
        print(said := run_page_in(self.pool, page, self._folder, only=name))
        return labels, said

    def run(self, command):
        """What a command that the runbook's remedy names prints."""
        page = self._folder.with_suffix(".md")
        page.write_text(f"<!-- in a cluster: remedy -->\n```sh\n{command}\n```\n")
        return run_page_in(self.pool, page, self._folder)

    def user(self, name, *statements):
        with self.gateway.iam() as iam:
            surely(iam.create_user, UserName=name)
            iam.put_user_policy(
                UserName=name, PolicyName="app", PolicyDocument=document(*statements)
            )
            made = iam.create_access_key(UserName=name)["AccessKey"]
        return made["AccessKeyId"], made["SecretAccessKey"]

    @contextmanager
    def client(self, key, operation, body, pause_seconds):
        """Repeats one request while the block runs, whatever the answers are."""
        is_over = threading.Event()

        def repeat():
            with closing(Connection(f"http://{self.gateway.http}", key)) as connection:
                while not is_over.wait(pause_seconds):
                    connection.call(operation, {"TableName": "Music", **body})

        with ThreadPoolExecutor(1) as thread:
            repeating = thread.submit(repeat)
            try:
                yield
            finally:
                is_over.set()
            repeating.result()


@pytest.fixture(scope="module")
def on_call(running_cluster, stator_image, helm, tmp_path_factory):
    folder, kubectl = tmp_path_factory.mktemp("incidents"), running_cluster.kubectl
    with running_cluster.entered(), ExitStack() as stack:
        define_resources(kubectl)
        namespace = stack.enter_context(kubectl.namespace("incidents"))
        stack.enter_context(OperatorProcess(kubectl, namespace, folder, stator_image))
        pool = Pool(running_cluster, namespace)
        pool.make(enforceCapacity=True)
        stack.callback(pool.remove)
        stack.callback(kubectl, "delete", "tables", "--all", pool.own)
        pool.wait_until_well()
        gateway = stack.enter_context(pool.gateway())
        with gateway.client() as client:
            create_table(client, "Music", BillingMode="PROVISIONED", ProvisionedThroughput=UNITS)
        words = "template", RELEASE, str(CHART), pool.own, "--show-only=templates/monitoring.yaml"
        values = {"podMonitor": {"enabled": True}, "pool": {"enabled": False}}
        rendered = Helm(helm, folder, kubectl.kubeconfig)(*words, values=values)
        monitors = filter(None, yaml.safe_load_all(rendered))
        jobs = [job_of(each, pods_of(each, kubectl, namespace)) for each in monitors]
        ask = stack.enter_context(prometheus(jobs, folder))
        yield OnCall(pool, gateway, ask, folder / "page")


def first_line_with(text, *words):
    return next(line for line in text.splitlines() if all(each in line for each in words))


def test_a_wrong_policy_is_traced_to_its_user_and_the_missing_action(on_call):
    only_writes = on_call.user("reports", allow("dynamodb:PutItem"))

    with on_call.client(only_writes, "GetItem", {"Key": {"pk": {"S": "a"}}}, 0.1):
        _, said = on_call.paged("StatorRequestsDenied")

    assert "user/reports" in first_line_with(said, "Music", "GetItem")
    request = """'{"TableName": "Music", "Key": {"pk": {"S": "a"}}}'"""
    explained = on_call.run(
        f"stator access explain --user reports GetItem --request {request} || :"
    )
    assert "no identity-based policy allows the dynamodb:GetItem action" in explained


def test_a_noisy_client_is_named_before_a_quiet_one(on_call):
    noisy, quiet = on_call.user("importer", allow()), on_call.user("shop", allow())
    large, small = ({"Item": {"pk": {"S": "a"}, "v": {"S": "v" * size}}} for size in (20_000, 1))

    with on_call.client(noisy, "PutItem", large, 0.02), on_call.client(quiet, "PutItem", small, 1):
        labels, said = on_call.paged("StatorTableThrottled")

    assert (labels["table"], labels["limit"]) == ("Music", "ProvisionedThroughput")
    assert "user/importer" in first_line_with(said, "user/", "Music", "PutItem")


def process_of(pool, pod):
    uid = pool.uids("pods")[pod]
    for folder in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):  # It has ended meanwhile.
            is_of_pod = uid in (folder / "cgroup").read_text().replace("_", "-")
            if is_of_pod and b"\0node\0" in (folder / "cmdline").read_bytes():
                return folder.name
    raise LookupError(f"no process of {pod}")


@contextmanager
def slow_syncs(process):
    calls = "fsync,fdatasync"
    words = [
        "strace",
        "-qqf",
        "-o/dev/null",
        f"-etrace={calls}",
        f"-einject={calls}:delay_exit=400ms",
    ]
    with subprocess.Popen([*words, f"-p{process}"]) as tracing:
        try:
            yield
        finally:
            tracing.terminate()


def test_a_slow_disk_is_traced_to_its_pod(on_call, own_cluster):
    pool, writer = on_call.pool, on_call.user("writer", allow())
    pod = pool.pod(ZONES[1])

    with (
        on_call.client(writer, "PutItem", {"Item": {"pk": {"S": "b"}}}, 0.5),
        slow_syncs(process_of(pool, pod)),
    ):
        labels, said = on_call.paged("StatorDiskSlow")

    assert labels["pod"] == pod
    assert pod in first_line_with(said, "DiskSlow")
    wait_for(lambda: not on_call.alerts("StatorDiskSlow") or None, "the alert's end", SECONDS)
