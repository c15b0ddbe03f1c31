"""The HAProxy recipe of docs/global-tables/failover.md, before two Regions that check keys."""

import itertools
import shutil
import signal
import threading
import time
from contextlib import ExitStack, closing, suppress

import boto3
import pytest
from botocore.config import Config
from botocore.exceptions import BotoCoreError, ClientError

from cluster.zones import ZONES, Zones
from stator_core.features.global_tables.region_health import BEHIND_SECONDS
from support.blackbox import ROOT, Connection, Server, Stator, free_port, surely, wait_for
from support.global_tables.two_regions import HERE, THERE, Client
from support.linked_regions import regions_flag

KEY = "AKIAFAILOVER", "its-secret"
RECIPE = ROOT / "examples" / "global-tables" / "haproxy.cfg"

pytestmark = [pytest.mark.thorough, pytest.mark.timeout(400)]


def start_haproxy(folder, first, second):
    program = shutil.which("haproxy") or shutil.which("haproxy", path="/usr/sbin")
    assert program, "install the package haproxy"
    folder.mkdir()
    haproxy = Server([program, "-f", str(RECIPE)], folder, free_port())
    ports = {"LISTEN": haproxy.port, "FIRST_REGION": first.port, "SECOND_REGION": second.port}
    haproxy.environment = {name: f"127.0.0.1:{port}" for name, port in ports.items()}
    return haproxy.start()


def client_of(server, secret=KEY[1]):
    """As the page makes it."""
    patient = Config(read_timeout=10, retries={"mode": "standard", "total_max_attempts": 10})
    session = boto3.Session(KEY[0], secret, region_name="any-region")
    return session.client("dynamodb", endpoint_url=server.url, config=patient)


def health_of(server):
    with closing(Connection(server.url)) as connection:
        return connection.send("GET", "/_stator/region", b"", {}).text.decode()


def keys_in(server):
    with closing(client_of(server)) as client:
        page = surely(client.scan, TableName="Notes", ConsistentRead=True)
    assert "LastEvaluatedKey" not in page
    return {item["pk"]["S"] for item in page["Items"]}


class Load:
    """Writers of new keys, who note which were acknowledged."""

    def __init__(self, client):
        self.acknowledged, self.failures, self._ended = [], [], threading.Event()
        keys = map(str, itertools.count())
        self._threads = [threading.Thread(target=self._write, args=(client, keys)) for _ in "abc"]
        for each in self._threads:
            each.start()

    def _write(self, client, keys):
        while not self._ended.wait(0.03):
            try:
                client.put_item(TableName="Notes", Item={"pk": {"S": (key := next(keys))}})
            except (BotoCoreError, ClientError) as error:
                self.failures.append(error)
            else:
                self.acknowledged.append(key)

    def goes_on(self):
        wanted = len(self.acknowledged) + 100
        wait_for(lambda: len(self.acknowledged) > wanted or None, "writes")

    def close(self):
        self._ended.set()
        for each in self._threads:
            each.join()


def test_clients_go_on_in_the_other_region_and_return_with_every_write(tmp_path):
    (keys := tmp_path / "keys").write_text(" ".join(KEY))
    flags = regions_flag(HERE, THERE), f"--access-keys={keys}"
    for region in (HERE, THERE):
        (tmp_path / region).mkdir()
    first = Zones(tmp_path / HERE, f"--region={HERE}", f"--port={free_port()}", *flags)
    second = Stator(tmp_path / THERE, f"--region={THERE}", *flags)
    with ExitStack() as stack:
        stack.callback(first.end)
        stack.callback(second.start().kill)
        admin = Client(first.start().url, HERE, KEY, stack)
        admin.create("Notes")
        replica = [{"Create": {"RegionName": THERE}}]
        admin.surely("UpdateTable", TableName="Notes", ReplicaUpdates=replica)
        Client(second.url, THERE, KEY, stack).rested("Notes")
        admin.rested("Notes")
        assert health_of(first) == health_of(second) == "Serving\n"
        haproxy = start_haproxy(tmp_path / "haproxy", first, second)
        stack.callback(haproxy.kill)
        client = stack.enter_context(closing(client_of(haproxy)))
        with pytest.raises(ClientError, match="InvalidSignature"):
            stack.enter_context(closing(client_of(haproxy, "wrong"))).list_tables()

        def is_answered_by(region):
            arn = client.describe_table(TableName="Notes")["Table"]["TableArn"]
            return f":{region}:" in arn or None

        load = stack.enter_context(closing(Load(client)))
        load.goes_on()
        assert is_answered_by(HERE)

        first.process.send_signal(signal.SIGSTOP)  # It would start the nodes again.
        for zone in ZONES:
            first.kill_node(zone)
        load.goes_on()  # while the first Region takes connections and answers nothing
        first.end()
        load.goes_on()
        assert is_answered_by(THERE)
        while_away = set(load.acknowledged)
        time.sleep(BEHIND_SECONDS)  # Younger writes may arrive after the clients.

        first.start()
        wait_for(lambda: is_answered_by(HERE), "the clients' return")
        assert while_away <= keys_in(first)
        load.goes_on()
        admin.surely("StatorUpdateReplication", Action="EVACUATE", RegionName=HERE)
        wait_for(lambda: is_answered_by(THERE), "the evacuation")
        assert health_of(first).startswith("Evacuated: ")
        load.close()

        assert load.failures == []
        for server in (first, second):
            lacking = lambda server=server: set(load.acknowledged) - keys_in(server)
            with suppress(AssertionError):
                wait_for(lambda lacking=lacking: not lacking() or None, "every write", 60)
            assert lacking() == set()
        assert "dynamodb/second is DOWN" not in haproxy.written
        assert "Traceback" not in first.written + second.written
