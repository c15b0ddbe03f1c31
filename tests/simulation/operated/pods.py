"""Runs each pod as a simulated process, with the arguments and Secrets of its spec."""

import base64
import socket
from functools import cached_property

from model.cluster import name_of
from simulation.operated.manifests import EU, HOME
from simulation.product.deployment import REGIONS, Process, Region
from simulation.promise import PromiseBroken
from stator_node.cli import commands
from stator_node.features.operator_api.access import get_access
from stator_operator import naming
from stator_operator.objects.supervisor import OPERATOR_PORT

# The simulated network has no TLS, and the kubelet reads a process's health directly.
IGNORED_FLAGS = ("--tls-", "--region-tls", "--health-port", "--fence-file")
NOBODY = "127.2.0.1"  # the address of the pods that run no process


class PodProcess(Process):
    def __init__(self, pool, pod):
        self.pod, self.partitions, self.node_id = pod, set(), None
        name = f"{name_of(pod)}.{len(pool.run.world.nodes)}"
        super().__init__(pool, self.container["args"][0], name, zone="")

    @property
    def container(self):
        return self.pod["spec"]["containers"][0]

    @property
    def is_ready(self):
        return bool(self.node.running and self.health and self.health.answer("/ready")[0] == 200)

    @cached_property
    def _settings(self):
        words = [it for it in self.container["args"] if not it.startswith(IGNORED_FLAGS)]
        words += f"--host={self.host}", "--slow-request-seconds=0"
        return commands.parse([each.replace("=/", f"={self.directory}/") for each in words])

    def _stand_ins(self):
        has_tls = any(each.startswith("--tls-") for each in self.container["args"])
        return super()._stand_ins() | {
            socket.gethostname: lambda: name_of(self.pod),
            # A supervisor gives lost keys back if its pod has TLS, which its process lacks here.
            get_access: lambda book, request, **_: get_access(book, request, has_tls=has_tls),
        }

    def mount(self, secrets):
        for mount in self.container["volumeMounts"]:
            directory = self.directory / mount["mountPath"].lstrip("/")
            directory.mkdir(parents=True, exist_ok=True)
            for name, value in secrets.get(mount["name"], {}).items():
                (directory / name).write_bytes(base64.b64decode(value))


class Pool:
    """What processes and clients need of a `Region`."""

    name, is_lost, observer, stalled = EU, False, None, ()

    def __init__(self, run, label):
        self.run, self.label, self.outside = run, label, run.outside
        self.members = {}  # by the volume's name, or else the pod's UID

    def __repr__(self):
        return self.label

    def note_joined(self, node, incarnation):
        """A pod stays in its StoragePool, whatever its incarnation."""

    def processes(self, command):
        return [it for it in self.members.values() if it.command == command and not it.is_lost]

    @property
    def gateways(self):
        return [each for each in self.processes("gateway") if each.is_ready]

    def publish(self):
        names = {
            "node": f"{naming.storage_service_name(self.label)}.{HOME}.svc",
            "supervisor": f"{naming.supervisor_name(self.label)}.{HOME}.svc",
            **({"gateway": REGIONS[EU]} if self.label == "default" else {}),
        }
        for command, name in names.items():
            self.run.world.network.services[name] = [it.name for it in self.processes(command)]


class OtherRegion(Region):
    """A pool outside this Kubernetes, whose operator is played by the run."""

    def flags_of(self, process):
        port = {"operator-port": process.command == "supervisor" and OPERATOR_PORT}
        return super().flags_of(process) | port


class Kubelet:
    """To save time, standby supervisors and cache nodes are ready without a process."""

    def __init__(self, run):
        self._run = run
        self.pools = {name: Pool(run, name) for name in ("default", "own")}
        self.given_up = set()  # the ids of nodes, until the next round judges them

    def run(self, pods):
        """Run these pods and no others. Yield each with its address, and whether it is ready."""
        uids = {pod["metadata"]["uid"] for pod, _ in pods}
        for pool in self.pools.values():
            for process in pool.members.values():
                if process.replicas:
                    process.partitions = {each.partition_id for each in process.replicas}
                    process.node_id = process.engine.host.node_id
                if not process.is_lost and process.pod["metadata"]["uid"] not in uids:
                    process.is_lost, process.health = True, None
                    process.crash()
                    pool.publish()
                if process.node_id in self.given_up and _other_copies(pool, process) < 2:
                    raise PromiseBroken(f"a node that a partition needs is given up: {process}")
        self.given_up.clear()
        for pod, volume in pods:
            yield pod, *self._keep_running(pod, volume.name if volume else pod["metadata"]["uid"])

    def _keep_running(self, pod, key):
        labels = pod["metadata"]["labels"]
        pool, component = self.pools[labels[naming.POOL_LABEL]], labels[naming.COMPONENT_LABEL]
        process = pool.members.get(key)
        if process is None or process.is_lost:
            is_standby = component == naming.SUPERVISOR and pool.processes("supervisor")
            if is_standby or component == naming.CACHE:
                return NOBODY, True
            if (secrets := self._secrets(pod)) is None:
                return NOBODY, False
            process = pool.members[key] = process or PodProcess(pool, pod)
            process.pod, process.is_lost = pod, False
            process.mount(secrets)
            process.node.start()
            pool.publish()
        return process.host, process.is_ready

    def _secrets(self, pod):
        """Return their data by the names of their volumes, or None while one is missing."""
        found = {
            it["name"]: self._run.server.objects.get(("secrets", HOME, it["secret"]["secretName"]))
            for it in pod["spec"]["volumes"]
            if "secret" in it
        }
        return {name: it["data"] for name, it in found.items()} if all(found.values()) else None

    def destroy(self, volume):
        """No volume is damaged here, and nobody asks to replace one."""
        for pool in self.pools.values():
            if (process := pool.members.get(volume.name)) and _other_copies(pool, process) < 3:
                raise PromiseBroken(f"a sound volume is deleted too early: that of {process}")


def _other_copies(pool, process):
    """Return the fewest copies that any of its partitions has on other running nodes."""
    others = [it.partitions for it in pool.processes("node") if it is not process]
    return min((sum(each in it for it in others) for each in process.partitions), default=3)
