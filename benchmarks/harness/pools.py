"""A pool as it runs on Kubernetes, but on loopback: each pod is a process, and they speak TLS.

It has encryption at rest, an archive in a directory and enforced units. Its supervisor and its
gateway are in the first zone.
"""

from __future__ import annotations

import re
import secrets
import subprocess
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from harness.clusters import ZONES
from harness.servers import STATOR, Server, free_port
from stator_operator.certificates import x509

FIRST_ZONE = "zone-1"
CERTIFICATE_SECONDS = 86_400
PACKET_HEADER_BYTES = 52  # of IPv4, and of TCP with timestamps
PACKET_PAYLOAD_BYTES = 1_448  # in Ethernet's 1,500. Loopback's packets are larger.
_SOCKET = re.compile(r"(\S+)\s+(\S+)\s+users:\(\(\S+?,pid=(\d+).*\n(.*)")


@dataclass(frozen=True)
class Pool:
    gateway: Server  # `data` in its folder is the supervisor's, as with `stator local`
    nodes: list[int]  # process ids
    zones: dict[int, str]  # by process id, of all processes

    def bytes_between_zones(self) -> int:
        """Return what open connections have carried from zone to zone, with packets' headers."""
        listed = subprocess.check_output(["ss", "-Htinp", "state", "established"], text=True)
        sockets = [each for each in _SOCKET.findall(listed) if int(each[2]) in self.zones]
        zone_at = {(own, peer): self.zones[int(pid)] for own, peer, pid, _ in sockets}
        return sum(
            _bytes_sent(counts)
            for own, peer, _, counts in sockets
            if zone_at.get((peer, own), zone_at[own, peer]) != zone_at[own, peer]
        )


def _bytes_sent(counts: str) -> int:
    found = dict(re.findall(r"\b(bytes_sent|segs_out):(\d+)", counts))
    sent, packets = int(found.get("bytes_sent", 0)), int(found.get("segs_out", 0))
    return sent + PACKET_HEADER_BYTES * (packets + sent // PACKET_PAYLOAD_BYTES)


@contextmanager
def running(parent: Path, nodes: int, *flags: str) -> Iterator[Pool]:
    """Start the processes in a directory, and end them afterwards. The supervisor gets `flags`."""
    ports, supervisor_port = [free_port() for _ in range(nodes)], free_port()
    seeds = ",".join(f"127.0.0.1:{port}" for port in ports)
    of_all = ["--cluster-id=benchmark", f"--seeds={seeds}", "--enforce-capacity", *_tls(parent)]
    of_disks = [f"--archive=file://{parent}/archive", _key(parent, "archive-keys")]
    of_disks.append(_key(parent, "encryption-key"))
    pool_key = _key(parent, "pool-key")
    words = [str(STATOR), "gateway", *of_all, f"--zone={FIRST_ZONE}", pool_key, "--port={PORT}"]
    words += ["--grpc-port={GRPC_PORT}", "--access-keys={FOLDER}/access-keys"]
    gateway = Server("gateway", "", [*words, f"--supervisor=127.0.0.1:{supervisor_port}"], STATOR)

    with ExitStack() as stack:

        def start(name: str, *words: str) -> int:
            log = stack.enter_context((parent / f"{name}.log").open("wb"))
            process = subprocess.Popen([STATOR, *words, *of_all, *of_disks], stdout=log, stderr=log)
            stack.callback(process.wait)
            stack.callback(process.kill)
            return process.pid

        zones = {}
        for number, port in enumerate(ports):
            zone, name = f"zone-{number % ZONES + 1}", f"node-{number}"
            own = f"--folder={parent / name}", f"--port={port}", f"--zone={zone}"
            zones[start(name, "node", *own)] = zone
        node_ids = list(zones)
        stack.callback(gateway.stop)
        gateway.prepare(parent)
        own = f"--folder={gateway.folder}/data", f"--port={supervisor_port}", pool_key
        zones[start("supervisor", "supervisor", *own, *flags)] = FIRST_ZONE
        gateway.launch()
        assert gateway.process is not None
        yield Pool(gateway, node_ids, zones | {gateway.process.pid: FIRST_ZONE})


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
