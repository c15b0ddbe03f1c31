"""The three ways in which Stator keeps data, as processes of any release, on any date.

`OneProcess`, `ThreeZones` and `Pool` are started, asked and ended alike, so that one story is told
to each (`story.py`) and one test opens what each has left. Their stores lie under `data`.
"""

from __future__ import annotations

import contextlib
import os
import shutil
import signal
import socket
import struct
import time
from concurrent.futures import ThreadPoolExecutor

from cluster.fake_operator import FakeOperator
from cluster.separate import Pods
from cluster.zones import HEAL_SECONDS, ZONES, Zones
from released import releases, stores
from stator_node.cli.cluster import NotDone
from support import forked
from support.blackbox import STATOR, Stator, wait_for

QUICK_SWEEP = "--ttl-round-seconds=0.1"
ROUND_SECONDS = 0.3  # in which a supervisor hears of what has happened


class Calendar:
    """The date of the processes that are given its file. It runs on from where it was set."""

    def __init__(self, path, now):
        self.path = path
        self._ahead = self._slept = 0.0
        path.touch()
        self.advance(now - time.time())

    def now(self):
        return time.time() + self._ahead

    def advance(self, seconds):
        self._ahead += seconds
        with self.path.open("r+b") as file:  # In place: processes have it open.
            file.write(struct.pack("dd", self._ahead, self._slept))

    def sleep(self, seconds):
        """Move the monotonic clock too, as a machine's sleep does. That is no leap."""
        self._slept += seconds
        self.advance(seconds)


@contextlib.contextmanager
def nobody_at(ports):
    """Hold the ports at which nodes remember their peers, so that they meet no stranger there."""
    with contextlib.ExitStack() as stack:
        for port in ports:
            held = stack.enter_context(socket.socket())
            held.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
            held.bind(("127.0.0.1", port))
        yield


class Deployment:
    """What all three have. As a context, it leaves no process behind."""

    def __init__(self, folder, now):
        self.folder = folder
        self.data = folder / "data"
        self.data.mkdir(exist_ok=True)
        self.calendar = Calendar(folder / "calendar", now)
        self.server = None  # whom clients ask

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill()

    def environment(self, release):
        path = releases.environment(release, releases.HERE / "calendar_site")
        return path | {"STATOR_TEST_CALENDAR": str(self.calendar.path)}

    def key_flags(self):
        """What switches encryption on, if a file `key` lies beside the data."""
        return [f"--encryption-key={each}" for each in self.folder.glob("key")]

    def keeping_tables(self):
        """A context within which clients may make and change tables."""
        return contextlib.nullcontext()

    def settle(self):
        """Wait until every copy has everything."""

    def stop(self):
        assert self.server.stop() == 0, self.server.written

    def verify(self, *options):
        """Today's `stator verify` finds every store sound. Its last line, by folder."""
        said = {}
        for store in stores.under(self.data):
            words, log = [STATOR, "verify", store, *options], self.folder / "verified"
            assert forked.start(words, self.folder, os.environ, log).wait() == 0, log.read_text()
            said[store] = log.read_text().splitlines()[-1]
        return said


class OneProcess(Deployment):
    """`stator local`."""

    def start(self, release, *options):
        self.server = Stator(self.folder, QUICK_SWEEP, *options)
        self.server.environment = self.environment(release)
        self.server.start()

    def copies(self):
        """The stores that hold items."""
        return [self.data]

    def kill(self):
        if self.server:
            self.server.kill()


class Replicated(Deployment):
    """What has a supervisor. `steering` asks it as `stator cluster` does."""

    steering: Zones

    def copies(self):
        return [self.node_folder(zone) for zone in ZONES]

    def steer(self, wanted):
        """Say the `stator cluster` commands of `wanted()` until there are none left.

        A supervisor may refuse for the moment, or give up waiting for what then happens after all.
        """
        deadline, refused = time.monotonic() + HEAL_SECONDS, None
        while commands := wanted():
            assert time.monotonic() < deadline, f"{commands}: {refused}"
            with ThreadPoolExecutor(len(commands)) as threads:
                asked = [threads.submit(self.steering.ask, *each.split()) for each in commands]
            for each in asked:
                try:
                    each.result()
                except NotDone as error:
                    refused = error
                    time.sleep(ROUND_SECONDS)

    def settle(self, but=None):
        def look():
            whole = self.steering.wait_until_whole()
            partitions = [each for each in whole["partitions"] if each["table"] != but]
            return all(m["lag"] == 0 for each in partitions for m in each["replicas"]) or None

        time.sleep(ROUND_SECONDS)
        wait_for(look, "replicas that lack nothing", HEAL_SECONDS)

    def node_of(self, zone):
        """The id of the node that holds a zone's replicas."""
        members = self.steering.wait_until_whole()["partitions"][0]["replicas"]
        return next(each["node_id"] for each in members if each["zone"] == zone)

    def lead_from(self, zone):
        """Hand every partition to the node of one zone."""
        node, handed = self.node_of(zone), set()

        def wanted():
            # Once each: the supervisor is free to spread them again.
            leaders = {p["partition_id"]: p["leader"] for p in self.steering.status()["partitions"]}
            handed.update(each for each in leaders if leaders[each] == node)
            return [f"transfer {each} {node}" for each in leaders.keys() - handed]

        self.steer(wanted)

    def replace_disk(self, zone):
        """A zone begins anew with an empty folder, and is sent a snapshot of every partition."""
        lost = self.node_of(zone)
        self._empty(zone, lost)

        def is_replaced():
            # With its last old node gone, a supervisor stops listening to try moving its record.
            with contextlib.suppress(NotDone):
                return self.steering.wait_until_without(lost)

        wait_for(is_replaced, "the supervisor answers", HEAL_SECONDS)

    def signal(self, zone, number):
        os.kill(int((self.node_folder(zone) / "LOCK").read_text()), number)


class ThreeZones(Replicated):
    """`stator local --zones 3`."""

    def start(self, release, *options):
        self.server = self.steering = Zones(self.folder, QUICK_SWEEP, *options)
        self.server.environment = self.environment(release)
        self.server.start()

    def node_folder(self, zone):
        return self.server.node_folder(zone)

    def _empty(self, zone, lost):
        with self.server.held_down(zone):
            self.server.lose_disk(zone)

    def kill(self):
        if self.server and self.server.process:
            # Frozen, it starts no new nodes; dead, it would have them stop in good order.
            self.server.process.send_signal(signal.SIGSTOP)
            for zone in ZONES:
                with contextlib.suppress(FileNotFoundError):
                    self.server.kill_node(zone)
            self.server.end()


class Pool(Replicated):
    """The pods of a StoragePool, whose tables are objects."""

    def __init__(self, folder, now):
        super().__init__(folder, now)
        self.pods = Pods(self.data)
        self.steering = Zones(folder)
        self.steering.data = self.data / "steering"

    def start(self, release, *options):
        self.pods.environment = self.environment(release)
        self.pods.needs_birth = release is None and not self.node_folder(ZONES[0]).exists()
        for zone in ZONES:
            keys = [each for each in options if each.startswith("--encryption-key=")]
            self.pods.start_node(zone, *keys, awaited="/started")
        self.steering.log = self.pods.start_supervisor("--tables-by-operator", *options).log
        self.server = self.pods.start_gateway()
        if release not in releases.WITHOUT_SYSTEM_PARTITION:
            self.wait_for_the_move()

    def wait_for_the_move(self):
        """Of the record into the system partition. Meanwhile the supervisor does not listen."""

        def look():
            with contextlib.suppress(NotDone):
                return self.steering.status()["epoch"] or None

        wait_for(look, "the record has moved", HEAL_SECONDS)

    def node_folder(self, zone):
        return self.data / zone

    def keeping_tables(self):
        operator = FakeOperator(self.pods.operator_port)
        for each in self.wishes():
            operator.objects[each["name"]] = {"generation": each["object"]["generation"]}
        return operator

    def wishes(self):
        """The tables that objects have asked for, as the operator is told of them."""
        tables = FakeOperator(self.pods.operator_port).ask("GET", "tables")["tables"]
        return [
            {member: each[member] for member in ("name", "object", "table")}
            for each in tables
            if each["object"] and not each["object"]["deleting"]
        ]

    def _empty(self, zone, lost):
        node = self.pods.nodes[zone]
        node.kill()
        shutil.rmtree(self.node_folder(zone))
        node.start()

        def removed():
            time.sleep(ROUND_SECONDS)
            with contextlib.suppress(NotDone):
                return self.steering.ask("remove", lost)

        wait_for(removed, "the lost node is given up")

    def stop(self):
        """The nodes end last, so that all of them get the supervisor's last records."""
        for running in ((self.server, self.pods.supervisor), self.pods.nodes.values()):
            for each in running:
                each.process.terminate()
            for each in running:
                assert each.process.wait(HEAL_SECONDS) == 0, each.written

    def kill(self):
        self.pods.end()


DEPLOYMENTS = {"one-process": OneProcess, "three-zones": ThreeZones, "pool": Pool}
