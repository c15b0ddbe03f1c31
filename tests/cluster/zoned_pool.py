"""A pool in three zones as real processes: a node in each, and supervisors and gateways in some.

Each process has a folder below that of its zone, so a zone is lost by ending its processes and
deleting one folder. Ports stay, as names do on Kubernetes. Clients sign as the administrator.
"""

from __future__ import annotations

import contextlib
import json
import os
import secrets
import shutil
import signal
import threading
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor

from botocore.exceptions import ClientError

from cluster.fake_operator import HEADERS
from cluster.separate import CLUSTER_ID, ZONES, Process, init
from cluster.zones import LAG_MAX, cluster_settings
from stator_core.engine.throttling.refusals import ON_DEMAND_INDEX
from stator_node.cli import cluster as cluster_command
from support import forked
from support.blackbox import ACCESS_KEY, REGION, SECRET, free_port, wait_for
from support.service_clients import client_of

PATIENCE_SECONDS = 120.0  # A dozen processes may share two cores with other tests.
ADMINISTRATOR = ACCESS_KEY, SECRET
SERVICES = {"": "dynamodb", "scaling": "application-autoscaling", "streams": "dynamodbstreams"}
PROTOCOLS = {"iam": "query", "sts": "query", "lambda": "rest-json"}
READS = ("Describe", "Get", "List", "Query", "Scan")
NOT_BEGUN = ("ServiceUnavailable", "LimitExceededException")
_MAKING_CLIENTS = threading.Lock()  # botocore makes one at a time


def together(work, things):
    """Do it to all at once. The results, in order."""
    things = list(things)
    with ThreadPoolExecutor(len(things) or 1) as threads:
        return list(threads.map(work, things))


def until(holds, what, seconds=PATIENCE_SECONDS):
    """The first answer that is true."""
    return wait_for(lambda: holds() or time.sleep(0.2), what, seconds)


def key_file(path):
    path.write_text(secrets.token_hex(32) + "\n")
    return path


class Api:
    """All services at a server. An operation is named like `PutItem` or `iam:CreateUser`."""

    def __init__(self, url, region=REGION):
        """`url()` says where the server is now."""
        self._url, self._region = url, region
        self._clients = {}

    def client(self, service="", key=ADMINISTRATOR):
        """`key`: an id and a secret, and a session's token."""
        with _MAKING_CLIENTS:
            if (place := (service, self._url(), key)) not in self._clients:
                protocol = PROTOCOLS.get(service, "json")
                signer = dict(zip(("key", "secret", "token"), key, strict=False))
                name = SERVICES.get(service, service)
                made = client_of(name, place[1], protocol, **signer, region=self._region)
                self._clients[place] = made
            return self._clients[place]

    def once(self, operation, key=ADMINISTRATOR, **request):
        """Raises botocore's errors."""
        service, _, name = operation.rpartition(":")
        answer = self.client(service, key)._make_api_call(name, request)
        return {member: it for member, it in answer.items() if member != "ResponseMetadata"}

    def __call__(self, operation, key=ADMINISTRATOR, **request):
        """Repeated while that is safe: a read after any 5xx, a change if it was not begun."""
        deadline = time.monotonic() + PATIENCE_SECONDS
        is_read = operation.rpartition(":")[2].startswith(READS)
        while True:
            try:
                return self.once(operation, key, **request)
            except ClientError as error:
                is_not_begun = code_of(error) in NOT_BEGUN or ON_DEMAND_INDEX in str(error)
                is_safe = is_not_begun or (is_read and status_of(error) >= 500)
                if not is_safe or time.monotonic() > deadline:
                    raise
            time.sleep(0.1)

    def error(self, operation, key=ADMINISTRATOR, **request):
        """The code of the error, or None."""
        try:
            self(operation, key, **request)
        except ClientError as error:
            return code_of(error)
        return None

    def close(self):
        for each in self._clients.values():
            each.close()


def code_of(error):
    return error.response["Error"]["Code"]


def status_of(error):
    return error.response["ResponseMetadata"]["HTTPStatusCode"]


class Pod(Process):
    """A process that may have many lives. `options` and `environment` hold from the next on."""

    ready_seconds = PATIENCE_SECONDS

    def __init__(self, folder, kind, zone, *words):
        (logs := folder / "logs").mkdir(exist_ok=True)
        health = {"health_port": free_port(), "awaited": "/started"}
        super().__init__(logs / f"{kind}-{zone}", kind, *words, **health)
        self.zone, self.data = zone, folder / zone / kind
        self.port, self.operator_port = free_port(), free_port()
        self.options = []
        self.launcher = []  # a command that runs the pod's own
        self.is_frozen = False
        self._words = [*self.command, f"--port={self.port}", f"--cluster-id={CLUSTER_ID}"]
        self._words += [] if kind == "gateway" else [f"--folder={self.data}"]

    def start(self):
        """Until it has started, which is before it is ready."""
        if self.log.exists():
            with (self.folder / "earlier").open("a") as earlier:
                earlier.write(self.written)
        self.data.parent.mkdir(exist_ok=True)
        self.command, self.is_frozen = [*self.launcher, *self._words, *self.options], False
        return super().start()

    @property
    def ever_written(self):
        logs = (self.folder / "earlier", self.log)
        return "".join(each.read_text(errors="replace") for each in logs if each.exists())

    @property
    def is_released(self):
        """Whether it is of a release, which takes only that release's commands."""
        return "released-" in self.environment.get("PYTHONPATH", "")

    @property
    def runs(self):
        return not self.has_ended() and not self.is_frozen

    def wait_until_ready(self):
        until(lambda: self.health("/ready") == 200, f"{self.folder.name} is ready")

    def wait_until_it_says(self, words, after=0):
        """`after`: so much of what it has written does not count."""
        until(lambda: words in self.written[after:], f"{self.folder.name} says {words!r}")

    @contextlib.contextmanager
    def frozen(self):
        self.is_frozen = True
        self.process.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.process.send_signal(signal.SIGCONT)
            self.is_frozen = False


class ZonedPool:
    """As a context, it leaves no process behind, and prints the logs if the test fails.

    `api` speaks to a gateway that runs, and each of `apis` to that of one zone.
    """

    def __init__(self, folder, supervisors=ZONES[:2], gateways=ZONES[1:]):
        self.folder = folder
        self.nodes = {zone: Pod(folder, "node", zone, f"--zone={zone}") for zone in ZONES}
        self.supervisors = {zone: Pod(folder, "supervisor", zone) for zone in supervisors}
        self.gateways = {zone: Pod(folder, "gateway", zone, f"--zone={zone}") for zone in gateways}
        self.pods = [*self.nodes.values(), *self.supervisors.values(), *self.gateways.values()]
        for each in self.supervisors.values():
            each.options.append(f"--operator-port={each.operator_port}")
        steering = _addresses(each.port for each in self.supervisors.values())
        for each in self.gateways.values():
            each.grpc_port = free_port()
            each.options += [f"--grpc-port={each.grpc_port}", f"--supervisor={steering}"]
            each.environment = {"STATOR_ACCESS_KEYS": ":".join(ADMINISTRATOR)}
        self.find_nodes_at(each.port for each in self.nodes.values())
        self.api = Api(lambda: next(it.url for it in self.gateways.values() if it.runs))
        self.apis = {zone: Api(lambda it=it: it.url) for zone, it in self.gateways.items()}

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        for each in self.pods:
            each.kill()
        for each in (self.api, *self.apis.values()):
            each.close()
        if failure is not None:
            self.print_logs()

    def print_logs(self):
        for each in self.pods:
            print(f"--- {each.folder}\n{each.ever_written[-3000:]}")

    def find_nodes_at(self, ports):
        seeds = f"--seeds={_addresses(ports)}"
        for each in self.pods:
            each.options = [*(it for it in each.options if not it.startswith("--seeds=")), seeds]

    def give(self, kinds, *options):
        """Options for all processes of some kinds, such as "node gateway"."""
        for each in self.pods:
            if each.data.name in kinds.split():
                each.options += options

    def start(self, pods=None):
        """Those that do not run, all at once."""
        starting = [each for each in pods or self.pods if each.process is None]
        is_new = not any(node.data.exists() for node in self.nodes.values())
        together(Pod.start, starting)
        if is_new and all(node.runs and not node.is_released for node in self.nodes.values()):
            init(*self.nodes[ZONES[0]].options)
        for each in starting:
            if each in self.gateways.values():
                each.wait_until_ready()

    def assert_no_traceback(self):
        for each in self.pods:
            assert "Traceback" not in each.ever_written, each.ever_written

    # The supervisors.

    def control_of(self, supervisor):
        """`control` of the operator's facts. None: it does not listen."""
        facts = self.facts_of(supervisor)
        return facts and facts.get("control", {"epoch": 0})

    def facts_of(self, supervisor):
        """What it tells the operator. None: it does not listen."""
        address = f"http://127.0.0.1:{supervisor.operator_port}/v1/pool"
        try:
            with urllib.request.urlopen(
                urllib.request.Request(address, headers=HEADERS), timeout=5
            ) as answer:
                return json.load(answer)
        except urllib.error.HTTPError as error:
            error.close()
        except OSError:
            pass
        return None

    def leader(self):
        """The running supervisor that listens with the greatest epoch, once there is one."""

        def look():
            told = {it: self.control_of(it) for it in self.supervisors.values() if it.runs}
            epochs = {it: control["epoch"] for it, control in told.items() if control}
            return max(epochs, key=epochs.get, default=None)

        return until(look, "a supervisor that leads")

    def epoch(self):
        return until(lambda: self.control_of(self.leader()), "the leader's facts")["epoch"]

    def cluster(self, *words):
        """What `stator cluster` is told on the leader's folder. Raises NotDone."""
        words = *words, f"--folder={(leader := self.leader()).data}"
        if not leader.is_released:
            return cluster_command.ask(cluster_settings(*words))
        variables = {**os.environ, **leader.environment}
        said = forked.run("cluster", *words, "--output=json", environment=variables)
        if said.returncode:
            raise cluster_command.NotDone(said.stderr)
        return json.loads(said.stdout)

    def steer(self, *words):
        """A command that is safe to repeat, until it is done."""

        def done():
            with contextlib.suppress(cluster_command.NotDone):
                return self.cluster(*words)

        return until(done, f"stator cluster {' '.join(words)}")

    def node_in(self, zone):
        """The status of the zone's node that was heard last."""
        nodes = [each for each in self.steer("status")["nodes"] if each["zone"] == zone]
        heard = [each for each in nodes if each["silent_seconds"] is not None]
        return min(heard, key=lambda each: each["silent_seconds"])

    def wait_until_whole(self, without=None, seconds=PATIENCE_SECONDS):
        """Until each partition, also the system's, has three voters that are close behind."""

        def is_whole(partition):
            members = partition["replicas"]
            return (
                partition["leader"] is not None
                and [each["role"] for each in members] == ["VOTER"] * len(ZONES)
                and all(each["lag"] is not None and each["lag"] <= LAG_MAX for each in members)
                and all(each["node_id"] != without for each in members)
            )

        def look():
            seen[:] = [status := self.steer("status")]
            system = [status["system"]] if status.get("system") else []
            has_nodes = {each["zone"] for each in status["nodes"]} == set(ZONES)
            return has_nodes and all(map(is_whole, [*system, *status["partitions"]]))

        seen = []
        try:
            until(look, "every partition whole", seconds)
        except AssertionError as error:
            raise AssertionError(f"{error}\n{seen}") from None

    # Zones.

    def kill_zone(self, zone):
        pods = [each for each in self.pods if each.zone == zone and each.process]
        for each in pods:  # At one instant.
            each.is_frozen = True
            each.process.send_signal(signal.SIGSTOP)
        for each in pods:
            each.kill()

    @contextlib.contextmanager
    def zone_lost(self, zone):
        """With its disks. Then it is back, empty, and its old node is given up."""
        lost = self.node_in(zone)["node_id"]
        self.kill_zone(zone)
        shutil.rmtree(self.folder / zone)
        yield
        self.start([each for each in self.pods if each.zone == zone])
        self.steer("remove", lost)
        self.wait_until_whole(without=lost)


def _addresses(ports):
    return ",".join(f"127.0.0.1:{port}" for port in ports)
