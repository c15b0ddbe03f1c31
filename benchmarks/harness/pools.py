"""A pool as it runs on Kubernetes, but on loopback: each pod is a process, and they speak TLS.

It has encryption at rest, an archive in a directory and enforced units. Its supervisor
is in the first zone.
"""

from __future__ import annotations

import os
import re
import secrets
import signal
import subprocess
import time
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple

from harness.clusters import ZONES
from harness.servers import STATOR, Server, free_port
from stator_operator.certificates import x509

FIRST_ZONE = "zone-1"
INIT_TRIES = 4
CERTIFICATE_SECONDS = 86_400
PACKET_HEADER_BYTES = 52  # of IPv4, and of TCP with timestamps
PACKET_PAYLOAD_BYTES = 1_448  # in Ethernet's 1,500. Loopback's packets are larger.
_SOCKET = re.compile(r"(\S+)\s+(\S+)\s+users:\(\(\S+?,pid=(\d+).*\n(.*)")


class Pod(NamedTuple):
    role: str  # node, gateway or supervisor
    zone: str
    process_id: int


@dataclass
class Pool:
    """Starts pods in a directory. They end when `stack` closes."""

    parent: Path
    stack: ExitStack
    command: Sequence[str] = (str(STATOR),)
    enforces_units: bool = True
    of_gateways: Sequence[str] = ()  # flags
    pods: list[Pod] = field(default_factory=list)
    gateways: dict[Pod, Server] = field(default_factory=dict)
    _sent: dict[tuple[Pod, Pod, str, str], int] = field(default_factory=dict)  # by connection

    @property
    def gateway(self) -> Server:
        """The first gateway. `data` in its folder is the supervisor's, as with `stator local`."""
        return next(iter(self.gateways.values()))

    def start(
        self, nodes: Sequence[Sequence[str]], gateways: Sequence[str], *of_supervisor: str
    ) -> None:
        """Each node is given by its zone and its own flags, and each gateway by its zone."""
        parent = self.parent
        ports, supervisor = [free_port() for _ in nodes], free_port()
        seeds = ",".join(f"127.0.0.1:{port}" for port in ports)
        of_all = ["--cluster-id=benchmark", f"--seeds={seeds}", *_tls(parent)]
        of_all += ["--enforce-capacity"] if self.enforces_units else []
        of_disks = [*of_all, f"--archive=file://{parent}/archive", _key(parent, "archive-keys")]
        of_disks.append(_key(parent, "encryption-key"))
        for number, (zone, *flags) in enumerate(nodes):
            own = f"--folder={parent}/node-{number}", f"--port={ports[number]}", f"--zone={zone}"
            self._start("node", zone, *own, *of_disks, *flags)
        self._init(*(flag for flag in of_all if flag != "--enforce-capacity"))

        pool_key = _key(parent, "pool-key")
        words = [*self.command, "gateway", *of_all, pool_key, "--access-keys={FOLDER}/access-keys"]
        words += ["--port={PORT}", "--grpc-port={GRPC_PORT}", *self.of_gateways]
        words.append(f"--supervisor=127.0.0.1:{supervisor}")
        for number, zone in enumerate(gateways):
            gateway = Server(f"gateway-{number}", "", [*words, f"--zone={zone}"], STATOR)
            self.stack.callback(gateway.end)
            gateway.prepare(parent)
            if number == 0:
                own = f"--folder={gateway.folder}/data", f"--port={supervisor}", pool_key
                self._start("supervisor", FIRST_ZONE, *own, *of_disks, *of_supervisor)
            gateway.launch()
            assert gateway.process is not None
            self.pods.append(Pod("gateway", zone, gateway.process.pid))
            self.gateways[self.pods[-1]] = gateway

    def _init(self, *flags: str) -> None:
        """Give the pool its birth. A commit without that command exits with 2, and needs none."""
        words = [*self.command, "cluster", "init", *flags]
        for _ in range(INIT_TRIES):  # On a busy machine the nodes take long to listen.
            done = subprocess.run(words, capture_output=True, text=True, check=False)
            if "no storage node answers" not in done.stderr:
                break
        assert done.returncode == 0 or "invalid choice: 'init'" in done.stderr, done.stderr

    def _start(self, role: str, zone: str, *flags: str) -> None:
        with (self.parent / f"{role}-{len(self.pods)}.log").open("wb") as log:
            process = subprocess.Popen([*self.command, role, *flags], stdout=log, stderr=log)
        self.stack.callback(process.wait)
        self.stack.callback(process.kill)
        self.pods.append(Pod(role, zone, process.pid))

    def kill(self, zone: str) -> None:
        for pod in [each for each in self.pods if each.zone == zone]:
            os.kill(pod.process_id, signal.SIGKILL)
            self.pods.remove(pod)

    def bytes_between_zones(self) -> Counter[tuple[Pod, Pod]]:
        """Return what has gone from pod to pod, with packets' headers.

        A closed connection counts with what it had carried when it was last seen.
        """
        pods = {str(each.process_id): each for each in self.pods}
        listed = subprocess.check_output(["ss", "-Htinp", "state", "established"], text=True)
        sockets = [each for each in _SOCKET.findall(listed) if each[2] in pods]
        pod_at = {(own, peer): pods[pid] for own, peer, pid, _ in sockets}
        for own, peer, pid, counts in sockets:
            if (receiver := pod_at.get((peer, own), pods[pid])).zone != pods[pid].zone:
                self._sent[pods[pid], receiver, own, peer] = _bytes_sent(counts)
        sent = Counter[tuple[Pod, Pod]]()
        for (sender, receiver, _, _), count in self._sent.items():
            sent[sender, receiver] += count
        return sent


def _bytes_sent(counts: str) -> int:
    found = dict(re.findall(r"\b(bytes_sent|segs_out):(\d+)", counts))
    sent, packets = int(found.get("bytes_sent", 0)), int(found.get("segs_out", 0))
    return sent + PACKET_HEADER_BYTES * (packets + sent // PACKET_PAYLOAD_BYTES)


@contextmanager
def running(parent: Path, nodes: int, *flags: str) -> Iterator[Pool]:
    """Start the processes in a directory, and end them afterwards. The supervisor gets `flags`."""
    with ExitStack() as stack:
        pool = Pool(parent, stack)
        pool.start([[f"zone-{each % ZONES + 1}"] for each in range(nodes)], [FIRST_ZONE], *flags)
        yield pool


def _key(parent: Path, flag: str) -> str:
    (parent / flag).touch(0o600)
    (parent / flag).write_text(secrets.token_hex(32))
    return f"--{flag}={parent / flag}"


def _tls(parent: Path) -> list[str]:
    authority = x509.make_authority("benchmark", time.time())
    own = x509.sign(authority, ("localhost",), time.time(), CERTIFICATE_SECONDS)
    files = {"certificate": own.certificate, "key": own.key, "authority": authority.certificate}
    for name, content in files.items():
        (parent / f"{name}.pem").touch(0o600)
        (parent / f"{name}.pem").write_bytes(content)
    return [f"--tls-{name}={parent / name}.pem" for name in files]
