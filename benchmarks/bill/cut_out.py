"""One storage pod of a large pool, with its peers and gateways, as real processes.

The *measured pod* is alone in the first zone, so it has a replica of every partition, and it leads
half of them. Each other zone has four pods, which share the other replicas. So the measured pod can
have all the load of a real one, while each of its links has little.
"""

from __future__ import annotations

import contextlib
import itertools
import json
import os
import random
import shutil
import signal
import statistics
import subprocess
import sys
import threading
import time
from collections import Counter
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

from bill import stored_items
from bill.sizing import PEERS
from bill.tables import NAMES, Table
from cluster_events import Zones, are_whole
from features import access
from harness import calls
from harness.commits import import_path
from harness.load import Connections
from harness.pools import Pod, Pool
from harness.processor_time import given_to
from harness.servers import SIGNER, link_or_copy
from harness.workloads import SEED, Request, create_table
from stator_node.cli.supervisor_link import NotDone

OWN, OTHER, LOST = "zone-1", "zone-2", "zone-3"
SMALL_CACHE = "--memory=160Mi"  # The block cache then has 8 MiB.
UNITS = 700  # of each table. More would split it.
CONNECTIONS = 192
TRIES = 3
GUARDING_SECONDS = 4.0  # A table's mark takes about one.
DROP_SECONDS = 0.5
LIKE_A_LARGE_POOL = Path(__file__).with_name("like_a_large_pool.py")


class Turn(NamedTuple):
    """Requests at random moments, spread over tables and gateways."""

    request: Callable[[Table], Request]
    tables: Sequence[Table]
    gateways: Sequence[Pod]
    rate: float


Meter = Callable[[], dict[str, float]]  # Its counts only rise.


class Disturbed(Exception):
    """A turn has met something else than steady load."""


class CutOut:
    def __init__(self, tree: Path, parent: Path, stack: contextlib.ExitStack) -> None:
        shutil.copy(LIKE_A_LARGE_POOL, parent / "sitecustomize.py")
        path = ":".join(map(str, [parent, *import_path(tree)]))
        self.python = "env", f"PYTHONPATH={path}", sys.executable, "-P"
        self.pool = pool = Pool(parent, stack, [*self.python, "-m", "stator_node"])
        pool.start([[OWN, SMALL_CACHE], *PEERS * [[OTHER], [LOST]]], [OWN, OTHER, LOST, OWN])
        self.pod, self.folder = pool.pods[0], parent / "node-0"
        self.own_gateway, self.other_gateway, self.lost_gateway, self.spare_gateway = pool.gateways
        self._zones = zones = Zones(pool.gateway)
        zones.wait("all nodes", lambda: len(zones.ask("status")["nodes"]) == 1 + 2 * PEERS)
        for name in NAMES:
            create_table(pool.gateway.port, SIGNER, name, units=UNITS)
        self._user = access.user(pool.gateway, "tables", NAMES)
        self._chance = random.Random(SEED)
        self._waits: dict[Path, int] = {}  # of each thread that the measured pod has had
        self.names = self._spread_names()

    def fill(self, tables: Sequence[Table]) -> None:
        in_turn = itertools.chain(*zip(*(each.filling for each in tables), strict=True))
        signed = [SIGNER.request(*each) for each in in_turn]
        if calls.send(self.pool.gateway, signed, clients=4).cancelled:
            raise SystemExit("a table was not filled, because its writes were throttled")

    def guard_tables(self, tables: Sequence[Table]) -> None:
        """Ask under a policy on keys from now on. Links then compress these tables no more."""
        self._user = access.user(self.pool.gateway, "keys", NAMES)
        gateways = list(self.pool.gateways)
        self.run(Turn(Table.read, tables, gateways, 200), self.traffic, 1, GUARDING_SECONDS)

    def place_leaders(self) -> None:
        self._zones.wait("the leaders' places", self._move_leaders)

    def _move_leaders(self) -> bool:
        """Return whether none had to be moved. The measured pod leads one table of each pair."""
        status, is_placed = self._zones.ask("status"), True
        zone_of = {node["node_id"]: node["zone"] for node in status["nodes"]}
        for each in (it for it in status["partitions"] if it["table"] in NAMES):
            zone = (OWN, OTHER)[sum(divmod(self.names.index(each["table"]), PEERS)) % 2]
            (wanted,) = (it["node_id"] for it in each["replicas"] if zone_of[it["node_id"]] == zone)
            if each["leader"] != wanted:
                is_placed = False
                self._zones.ask("transfer", str(each["partition_id"]), wanted)
        return is_placed

    def _spread_names(self) -> list[str]:
        """Return the tables' names, beginning with four that have no peer in common."""
        zones = self._zones
        zones.wait("all replicas", lambda: are_whole(zones.ask("status")["partitions"]))
        replicas = {each["table"]: each["replicas"] for each in zones.ask("status")["partitions"]}
        for first in range(len(NAMES)):
            names = NAMES[first:] + NAMES[:first]
            if len({it["node_id"] for name in names[:PEERS] for it in replicas[name]}) > 2 * PEERS:
                return names
        raise SystemExit(f"the tables are not spread over the peers: {replicas}")

    def run(self, turn: Turn, meter: Meter, warm_up: float, seconds: float) -> dict[str, float]:
        """Return the turn's rate, and by how much the meter's counts rise in a second of it."""
        for _ in range(TRIES):
            try:
                return self._run(turn, meter, warm_up, seconds)
            except (Disturbed, NotDone, OSError) as error:
                print(f"A turn does not count, because {error}", flush=True)
        raise Disturbed(f"{TRIES} turns in a row were disturbed: measure on an idle machine")

    def _run(self, turn: Turn, meter: Meter, warm_up: float, seconds: float) -> dict[str, float]:
        self.place_leaders()
        phases = [self._drawn(turn, each) for each in (warm_up, seconds)]
        ports, is_over = [self.pool.gateways[it].port for it in turn.gateways], threading.Event()
        with contextlib.ExitStack() as stack:
            opened = stack.enter_context(contextlib.closing(Connections(ports, CONNECTIONS)))
            dropping = stack.enter_context(ThreadPoolExecutor()).submit(self._keep_cold, is_over)
            stack.callback(is_over.set)
            for signed, moments in phases:
                before, began = meter(), time.monotonic()
                if (outcome := opened.run_due(signed, moments)).errors:
                    raise Disturbed(f"{outcome.errors} requests failed: {outcome.first_error!r}")
            rises = rises_since(before | {"rate": 0}, meter() | {"rate": len(signed)}, began)
        dropping.result()
        if not self._move_leaders():
            raise Disturbed("a leader has moved")
        return rises

    def _drawn(self, turn: Turn, seconds: float) -> tuple[list[bytes], list[float]]:
        tables = self._chance.choices(turn.tables, k=round(turn.rate * seconds))
        signed = [self._user.request(*turn.request(each)) for each in tables]
        return signed, sorted(self._chance.uniform(0, seconds) for _ in signed)

    def _keep_cold(self, is_over: threading.Event) -> None:
        """Drop the measured pod's table files from the page cache, again and again."""
        while not is_over.is_set():
            stored_items.drop_from_page_cache(self.folder)
            is_over.wait(DROP_SECONDS)

    def stored_item(self) -> dict[str, float]:
        """Return what `stored_items.py` finds in the measured pod's folder of the first call."""
        if not (copy := self.pool.parent / "copy").exists():
            os.kill(self.pod.process_id, signal.SIGSTOP)
            shutil.copytree(self.folder, copy, copy_function=link_or_copy)
            os.kill(self.pod.process_id, signal.SIGCONT)
        words = stored_items.__file__, copy, self.pool.parent / "encryption-key", len(NAMES)
        return dict(json.loads(subprocess.check_output([*self.python, *map(str, words)])))

    def work(self) -> dict[str, float]:
        """A meter of milliseconds of CPU time, of wake-ups, and of the machine's disk and TCP."""
        used = {each: given_to(each.process_id) / 1e6 for each in self.pool.pods}
        device = self.folder.stat().st_dev
        counts = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
        if not counts.exists():
            raise SystemExit(f"{self.folder} is on no block device: set TMPDIR to one that is")
        reads, _, _, _, writes, *_, flushes, _ = map(int, counts.read_text().split())
        protocols = Path("/proc/net/snmp").read_text().splitlines()
        names, values = (each.split() for each in protocols if each.startswith("Tcp:"))
        return {
            "storage": used[self.pod],
            "gateway": used[self.other_gateway],
            "machine": sum(used.values()) + time.process_time() * 1000,
            "disk_reads": reads,
            "disk_writes": writes,
            "disk_flushes": flushes,
            "packets": int(values[names.index("OutSegs")]),
            "wake_ups": self._wake_ups(),
        }

    def _wake_ups(self) -> int:
        for thread in Path(f"/proc/{self.pod.process_id}/task").iterdir():
            with contextlib.suppress(OSError):  # It has ended meanwhile.
                words = (thread / "status").read_text().split()
                self._waits[thread] = int(words[words.index("voluntary_ctxt_switches:") + 1])
        return sum(self._waits.values())

    def traffic(self) -> dict[str, float]:
        """A meter of bytes between zones, by the kinds of link that `traffic.py` names."""
        sent = Counter[str]()
        for pods, count in self.pool.bytes_between_zones().items():
            roles = "-".join(sorted(each.role for each in pods))
            sent["spare-node" if self.spare_gateway in pods else roles] += count
            if roles == "node-node":
                sent[f"pair {sorted(pods)}"] += count
        return dict(sent)


def rises_since(
    before: dict[str, float], after: dict[str, float], began: float
) -> dict[str, float]:
    seconds = time.monotonic() - began
    rises = {name: (count - before.get(name, 0)) / seconds for name, count in after.items()}
    if pairs := [rises.pop(name) for name in after if name.startswith("pair ")]:
        rises["median pair"] = statistics.median(pairs)
    return rises
