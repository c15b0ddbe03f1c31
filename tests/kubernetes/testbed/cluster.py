"""A whole cluster on one machine: a control plane and three nodes in three zones.

It lives in a network namespace of its own, so that its addresses, its routes and its packet filter
are nobody else's: any number of clusters stand side by side with the same addresses. Whoever wants
to reach its pods and Services enters the namespace (`entered()`): the bridge leads to all of them.

    outside ─ nothing leads in but the namespace's file descriptor
      │
    namespace: etcd, API server, controllers, CoreDNS, kube-proxy, volumes.py     10.88.0.1
      └─ bridge ─┬─ node-1, zone-1: containerd, kubelet, kube-proxy, its pods     10.88.0.11
                 ├─ node-2, zone-2                                                10.88.0.12
                 └─ node-3, zone-3                                                10.88.0.13

With `IPV6` of addresses.py, its nodes, pods and Services have IPv6 addresses alone.

Root only: namespaces, mounts and cgroups are made. Everything that is made goes with `end()`.
"""

from __future__ import annotations

import contextlib
import json
import os
import secrets
import shutil
import socket
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path

from stator_node.printing import host_and_port
from testbed import volumes
from testbed.addresses import IPV4, IPV6, Addresses
from testbed.api import Refused
from testbed.control_plane import ControlPlane
from testbed.image_store import image_store
from testbed.kubectl import Kubectl
from testbed.network_namespace import NetworkNamespace
from testbed.nodes import (
    BRIDGE,
    CGROUPS,
    NODES_MAX,
    Node,
    NodeName,
    cgroups_named,
    proxy_configuration,
    remove_cgroups,
    run,
)
from testbed.processes import NotReady, Processes
from testbed.programs import Missing, found, program
from testbed.supplies import fetch_all

NODES = 3
READY_SECONDS = 120.0
STORAGE_CLASS = "zonal"
MACHINE_CLASS = "of-one-machine"
PREFIX = "stator-test-"  # of the cgroups; then the process id of who made them
# Programs of packages: where one is not there, no cluster can be.
NEEDED = ("containerd", "ctr", "runc", "ip", "nft", "conntrack", "unshare", "nsenter", "setpriv")

COREDNS = """\
.:53 {{
  bind {address}
  errors
  ready 127.0.0.1:18181
  cache 2
  kubernetes cluster.local in-addr.arpa ip6.arpa {{
    kubeconfig {kubeconfig}
    pods insecure
    ttl 2
  }}
}}
"""


def require() -> None:
    """Raises Missing where this machine cannot run nodes."""
    if os.geteuid() != 0:
        raise Missing("nodes need root: namespaces, mounts and cgroups are made for them")
    if not os.access(CGROUPS, os.W_OK) and not os.access(CGROUPS / "memory", os.W_OK):
        raise Missing(f"nodes make cgroups in {CGROUPS}; give a KUBECONFIG of another cluster")
    for name in NEEDED:
        found(name)


def remove_what_was_left() -> None:
    """Remove the cgroups of clusters whose test run was killed: all that it could leave.

    One that still ends keeps its own for now; whoever starts the next cluster comes by again.
    """
    for folder in cgroups_named(f"{PREFIX}*"):
        owner = folder.name.removeprefix(PREFIX).partition("-")[0]
        if owner.isdecimal() and not Path(f"/proc/{owner}").exists():
            with contextlib.suppress(OSError):
                remove_cgroups(folder.name)


class Cluster:
    """A cluster in `folder`, which is its own and goes when it ends."""

    def __init__(self, folder: Path, addresses: Addresses = IPV4) -> None:
        require()
        fetch_all()
        remove_what_was_left()
        self.folder = folder
        self.addresses = addresses
        self.id = f"{PREFIX}{os.getpid()}-{secrets.token_hex(3)}"
        self._images = image_store()
        self._network = NetworkNamespace()
        self.processes = Processes(folder / "logs")
        with self.entered():
            self._make_bridge()
            self.control_plane = ControlPlane(
                folder / "control-plane", addresses.gateway, 6443, addresses.services
            )
            numbers = range(1, NODES + 1)
            self.nodes = [self._node(number, f"zone-{number}") for number in numbers]

    @property
    def kubeconfig(self) -> Path:
        return self.control_plane.kubeconfig

    @property
    def kubectl(self) -> Kubectl:
        return self.control_plane.kubectl

    @contextlib.contextmanager
    def entered(self) -> Iterator[None]:
        """Run the calling thread, and what it starts meanwhile, in the cluster's network."""
        with self._network.entered():
            yield

    @contextlib.contextmanager
    def reached(self, service: str, ports: Sequence[int], namespace: str) -> Iterator[list[str]]:
        """Where these ports of a Service are found, from within the cluster's network."""
        found = self.kubectl.get("service", service, f"--namespace={namespace}")
        yield [host_and_port(found["spec"]["clusterIP"], port) for port in ports]

    def start(self) -> Cluster:
        """Start it and wait until its nodes are Ready. Raises NotReady, Missing."""
        try:
            with self.entered():
                self.control_plane.start()
                for node in self.nodes:
                    self.start_node(node)
                self._start_services()
                for node in self.nodes:
                    self.wait_until_ready(node)
        except BaseException:
            self.end()
            raise
        return self

    def start_node(self, node: Node) -> None:
        """Start a node, or start it again, with every image that the cluster has."""
        with self.entered():
            node.start(self._images)

    def wait_until_ready(self, node: Node) -> None:
        """Wait until a node that was just started is Ready. Raises NotReady with its logs."""
        try:
            self.processes.wait_for(node.name, "Ready node", lambda: self._is_ready(node), 120)
        except NotReady as failure:
            raise NotReady(f"{failure}\n{node.logs()}") from failure

    def tag(self, image: str, name: str) -> None:
        """Have every node know an image by another name as well. Raises NotReady."""
        with self.entered():
            for node in self.nodes:
                node.tag(image, name)

    def end(self) -> None:
        """End every process, remove cgroups and folder; the namespaces go with the processes."""
        self.processes.kill_all()
        self.control_plane.end()
        for node in self.nodes:
            node.forget()
        self._network.close()
        shutil.rmtree(self.folder)

    def add_node(self, zone: str) -> Node:
        """One more machine in a zone, which is started and not waited for."""
        with self.entered():
            node = self._node(NODES_MAX, zone)
        self.nodes.append(node)
        self.start_node(node)
        return node

    def lose_node(self, node: Node) -> None:
        """The machine's power is cut, and it never comes back. Its Node object stays."""
        with self.entered():
            node.kill()
        node.forget()
        self.nodes.remove(node)

    def _node(self, number: int, zone: str) -> Node:
        who = NodeName(number, self.addresses)
        folder = self.folder / who.name
        certificates = self.control_plane.certificates
        return Node(who, zone, folder, self.id, certificates, self.processes)

    def _make_bridge(self) -> None:
        addresses = self.addresses
        if addresses == IPV6:  # See node.sh.
            run("sysctl", "-qw", "net.ipv6.conf.default.accept_dad=0")
        run("ip", "link", "set", "lo", "up")
        run("ip", "link", "add", BRIDGE, "type", "bridge")
        run("ip", "address", "add", f"{addresses.gateway}/{addresses.prefix_length}", "dev", BRIDGE)
        run("ip", "link", "set", BRIDGE, "up")
        # What is sent to a Service goes through kube-proxy's rules, if only it has a way to go.
        run("ip", "route", "add", addresses.services, "dev", BRIDGE)

    def _start_services(self) -> None:
        """What a cluster has beside control plane and nodes: Services, names, volumes."""
        certificates, gateway = self.control_plane.certificates, self.addresses.gateway
        self.kubectl.apply(
            {
                "apiVersion": "rbac.authorization.k8s.io/v1",
                "kind": "ClusterRoleBinding",
                "metadata": {"name": "kube-proxy"},
                "roleRef": {
                    "apiGroup": "rbac.authorization.k8s.io",
                    "kind": "ClusterRole",
                    "name": "system:node-proxier",
                },
                "subjects": [{"kind": "User", "name": "system:kube-proxy"}],
            },
            volumes.storage_class(STORAGE_CLASS),
            volumes.storage_class(MACHINE_CLASS, default=False, bound_to=volumes.MACHINE),
        )
        proxy = self.folder / "proxy.json"
        proxy.write_text(
            json.dumps(
                proxy_configuration(
                    socket.gethostname(), gateway, self.addresses.pods, certificates
                )
            )
        )
        self.processes.start("kube-proxy", [str(program("kube-proxy")), f"--config={proxy}"])
        names = self.folder / "coredns.conf"
        names.write_text(COREDNS.format(address=gateway, kubeconfig=self.kubeconfig))
        self.processes.start("coredns", [str(program("coredns")), "-conf", str(names)])
        place = self.folder / "volumes"
        place.mkdir()
        words = [str(certificates.folder), gateway, str(self.control_plane.port), str(place)]
        self.processes.start("volumes", [sys.executable, volumes.__file__, *words])

    def _is_ready(self, node: Node) -> bool:
        try:
            status = self.control_plane.api.request("GET", f"/api/v1/nodes/{node.name}")["status"]
        except Refused, OSError:
            return False
        conditions = status.get("conditions", ())
        return any((each["type"], each["status"]) == ("Ready", "True") for each in conditions)
