"""Regions as real processes: one process beside three zones, beside pods, and beside bad peers."""

import asyncio
import contextlib
import itertools
import os
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPException

import boto3
import pytest

from cluster.separate import ZONES, Pods
from cluster.zones import Zones
from docs.pages import blocks
from guides.commands import table
from stator_node.client import Client
from support.blackbox import ROOT, STATOR, Connection, ServerFailed, free_port, wait_for
from support.engine import frame_peers
from support.linked_regions import regions_flag, signed_for, wait_for_replicas
from support.machine.certificates import Authority, region_folder
from support.monitoring.metrics_page import MetricsPage
from support.service_clients import client_of

EU, US = "eu-west-1", "us-east-1"
NOTES = {"TableName": "Notes"}

pytestmark = pytest.mark.timeout(300)


class Endpoint:
    """The HTTP port of a server, also after a restart. Unless told, it signs for no Region."""

    def __init__(self, server):
        self.server = server

    def call(self, operation, body, **headers):
        with contextlib.closing(Connection(self.server.url)) as connection:
            return connection.call(operation, body, **(headers or signed_for("here")))

    def surely(self, operation, body, **headers):
        def look():
            answer = self.call(operation, body, **headers)
            return answer if answer.status < 500 else None

        answer = wait_for(look, operation)
        assert answer.error is None, answer.text
        return answer.body

    def create(self):
        self.surely("CreateTable", table("Notes", "pk"))
        return wait_for_replicas(self, "here", "Notes", ())

    def put(self, key, value=""):
        self.surely("PutItem", NOTES | {"Item": {"pk": {"S": key}, "v": {"S": value}}})

    def delete(self, key):
        self.surely("DeleteItem", NOTES | {"Key": {"pk": {"S": key}}})

    def items(self, **headers):
        page = self.surely("Scan", NOTES | {"ConsistentRead": True}, **headers)
        assert "LastEvaluatedKey" not in page
        return {item["pk"]["S"]: item["v"]["S"] for item in page["Items"]}

    def wait_for_items(self, wanted):
        with contextlib.suppress(AssertionError):
            wait_for(lambda: self.items() == wanted or None, "the items", 60)
        assert self.items() == wanted


def link(eu, us):
    eu.surely("UpdateTable", NOTES | {"ReplicaUpdates": [{"Create": {"RegionName": US}}]})
    wait_for_replicas(eu, EU, "Notes", [US])
    assert f":{US}:" in wait_for_replicas(us, US, "Notes", [EU])["TableArn"]


def write(endpoint, name, wanted, count=3000):
    """Puts keys and deletes every third. Returns the last key, which a kill leaves in doubt."""
    for number in range(count):
        key = f"{name}-{number}"
        try:
            endpoint.put(key, name)
            if number % 3:
                wanted[key] = name
            else:
                endpoint.delete(key)
        except OSError, HTTPException:
            break
    return key


def test_one_process_and_three_zones_end_equal_whichever_is_killed(start_stator, tmp_path, request):
    authority, flag, wanted = Authority(tmp_path, "ours"), regions_flag(EU, US), {}
    tls = {
        each: f"--region-tls={region_folder(tmp_path / each, each, authority)}" for each in (EU, US)
    }
    zones = Zones(tmp_path / US, f"--region={US}", flag, tls[US])
    request.addfinalizer(zones.end)
    eu, us = Endpoint(start_stator(f"--region={EU}", flag, tls[EU])), Endpoint(zones.start())
    eu.create()
    write(eu, "before", wanted, 20)
    link(eu, us)

    def lose(lost, left, name, kill):
        with ThreadPoolExecutor() as threads:
            writing = threads.submit(write, lost, f"{name}-lost", wanted)
            try:
                write(left, f"{name}-left", wanted, 40)
                wait_for(lambda: wanted.get(f"{name}-lost-20"), "writes")
                wait_for(lambda: left.items().get(f"{name}-lost-20"), "replication")
                lost.put(name, "earlier")
            finally:
                kill()
        write(left, f"{name}-alone", wanted, 20)
        left.put(name, wanted.setdefault(name, "later"))
        left.delete(f"{name}-lost-20")
        del wanted[f"{name}-lost-20"]
        lost.server.start()
        wanted[writing.result()] = "settled"
        lost.put(writing.result(), "settled")
        lost.wait_for_items(wanted)
        left.wait_for_items(wanted)

    def kill_zones():
        zones.process.send_signal(signal.SIGSTOP)  # It would start the nodes again.
        for zone in ZONES:
            zones.kill_node(zone)
        zones.end()

    lose(eu, us, "first", eu.server.kill)
    lose(us, eu, "second", kill_zones)

    assert eu.items(**signed_for(US)) == wanted
    assert (eu.server.stop(), zones.stop()) == (0, 0)
    assert "Traceback" not in eu.server.written + zones.written


def test_pods_serve_without_certificates_and_link_with_right_ones(start_stator, tmp_path, request):
    ours, port, secret = Authority(tmp_path, "ours"), free_port(), tmp_path / "secret"
    flag, pods = regions_flag(EU, **{US: port}), Pods(tmp_path)
    request.addfinalizer(pods.end)
    pods.options = f"--own-region={US}", f"--region-tls={secret}"
    nodes = [pods.start_node(zone) for zone in ZONES]
    pods.start_supervisor(flag)
    us = Endpoint(pods.start_gateway("", flag, f"--region-port={port}"))
    tls = f"--region-tls={region_folder(tmp_path / EU, EU, ours)}"
    eu = Endpoint(start_stator(f"--region={EU}", flag, tls))

    def wait_for_refusal(endpoint, region, words):
        said = lambda: endpoint.call("ListTables", {}, **signed_for(region)).message
        wait_for(lambda: words in said() or None, words)

    assert us.surely("ListTables", {}) == {"TableNames": []}
    assert us.call("HearRegion", {}).error == "UnknownOperationException"
    wait_for_refusal(us, EU, "ca.crt")
    region_folder(secret, US, Authority(tmp_path, "stranger"), ours)
    wait_for_refusal(eu, US, "verify failed")
    region_folder(secret, "ap-south-1", ours)
    wait_for_refusal(us, EU, f"lacks the DNS name {US}.region.stator")
    region_folder(secret, US, ours)
    eu.surely("ListTables", {}, **signed_for(US))
    eu.create()
    link(eu, us)
    eu.put("a")
    us.put("b")

    eu.wait_for_items({"a": "", "b": ""})
    us.wait_for_items({"a": "", "b": ""})
    pending = lambda node: MetricsPage(node.figures()).values_of(
        "table", "stator_replication_pending"
    )
    wait_for(lambda: {"Notes"} in map(pending, nodes) or None, "the figures of a link")
    assert f'"{EU}"' in pods.supervisor.figures()
    with contextlib.closing(Connection(us.server.url)) as balancer:
        health = lambda: balancer.send("GET", "/_stator/region", b"", {})
        wait_for(lambda: health().status == 200 or None, "a Region that serves")
        eu.surely("StatorUpdateReplication", {"Action": "EVACUATE", "RegionName": US})
        wait_for(lambda: health().text.startswith(b"Evacuated") or None, "its evacuation")
    for endpoint in (eu, us):  # Each is asked for the metrics of both Regions.
        for region, other in ((EU, US), (US, EU)):
            wait_for_figures_of_link(endpoint.server.url, region, other)


def wait_for_figures_of_link(url, region, other):
    with contextlib.closing(client_of("cloudwatch", url, region=region)) as cloudwatch:

        def are_listed():
            found = cloudwatch.list_metrics(
                Dimensions=[{"Name": "ReceivingRegion", "Value": other}]
            )
            names = [each["MetricName"] for each in found["Metrics"]]
            return names == ["PendingReplicationCount", "ReplicationLatency"] or None

        wait_for(are_listed, f"CloudWatch's figures of {region}")


@pytest.fixture
def pair(start_stator, tmp_path):
    """Two single processes with a global table, and the port at which the second hears."""
    flag = regions_flag(EU, **{US: (port := free_port())})
    eu, us = (Endpoint(start_stator(f"--region={at}", flag, data=tmp_path / at)) for at in (EU, US))
    assert f":{EU}:" in eu.create()["TableArn"]
    assert eu.surely("ListTables", {}, **signed_for(US)) == {"TableNames": []}
    link(eu, us)
    return eu, us, port


@pytest.mark.thorough
def test_a_region_outlasts_bad_peers_and_wrong_starts(pair, start_stator, tmp_path):
    eu, us, port = pair
    us.server.stop()

    def write_when_told(words):
        told = lambda: eu.call("StatorDescribeReplication", NOTES).text.decode()
        wait_for(lambda: words in told() or None, words, 60)
        eu.put(words)

    async def story():
        peer = frame_peers.BadServer(b"HTTP/1.1 400 Bad Request\r\n\r\n")
        await peer.start(port)
        try:
            await asyncio.to_thread(write_when_told, "BadAnswer")
            peer.script = [None]
            await asyncio.to_thread(write_when_told, "no HELLO")
        finally:
            await peer.stop()
        async with Client(f"127.0.0.1:{eu.server.grpc_port}", "any", "any", tls=False) as client:
            await client.put_item(**NOTES, Item={"pk": {"S": "grpc"}, "v": {"S": ""}})

    asyncio.run(story())
    with pytest.raises(ServerFailed, match=f"Region {US}, not other: start with --region {US}"):
        start_stator("--region=other", regions_flag("other"), data=tmp_path / US)
    alone = start_stator(data=tmp_path / US)
    assert "without Regions its changes wait here" in alone.written
    Endpoint(alone).put("alone")
    alone.stop()
    us.server.start()

    for endpoint in (eu, us):
        endpoint.wait_for_items(dict.fromkeys(("BadAnswer", "no HELLO", "grpc", "alone"), ""))


def test_the_client_of_the_page_leaves_a_frozen_region_and_a_killed_one(pair, monkeypatch):
    eu, us, _ = pair
    monkeypatch.setattr(boto3, "DEFAULT_SESSION", boto3.Session("any", "any"))
    page, text = {}, blocks(ROOT / "docs/global-tables/replicate.md")[-1].text
    for port, endpoint in ((8000, eu), (8010, us)):
        assert f":{port}" in text
        text = text.replace(f":{port}", f":{endpoint.server.port}")
    exec(text, page)
    arn = lambda: page["call"]("describe_table", **NOTES)["Table"]["TableArn"]

    eu.server.process.send_signal(signal.SIGSTOP)
    assert f":{US}:" in arn()
    eu.server.process.send_signal(signal.SIGCONT)
    us.server.kill()
    assert f":{EU}:" in arn()
    for client in page["clients"]:
        client.close()


def test_make_run_starts_two_linked_regions_and_ctrl_c_ends_both(tmp_path):
    rows = ([free_port() for _ in range(14)] for _ in itertools.count())
    port, log = next(row[0] for row in rows if row[-1] == row[0] + 13), tmp_path / "log"
    words = f"make -o .venv/installed run REGIONS=2 PORT={port} GRPC_PORT={port + 1}".split()
    words += f"BIN={STATOR.parent}", f"FOLDER={tmp_path}/data", "STRICT=1"
    words += "-o", ".venv/installed-boto3", f"FUNCTION=a=json.loads b=runtime:{port + 3}"
    words += "TEMPLATE=examples/templates/cloudformation.yaml", "PARAMETER=Stage=dev"
    with log.open("wb") as out:
        make = subprocess.Popen(
            words,
            cwd=ROOT,
            stdout=out,
            stderr=out,
            start_new_session=True,
            # A test run in the background would pass on that it ignores Ctrl-C.
            preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),
        )
    try:
        wait_for(lambda: log.read_text().count("Stator is ready") == 2 or None, "both Regions")
        with contextlib.closing(Connection(f"http://127.0.0.1:{port + 10}")) as us:
            made = us.call("CreateTable", table("Notes", "pk"), **signed_for(EU))
            assert us.call("ListTables", {}, **signed_for("ap-south-1")).status == 400  # strict
            replica = us.call("DescribeTable", {"TableName": "Sessions"}, **signed_for(US)).body
        assert [each["RegionName"] for each in replica["Table"]["Replicas"]] == [EU]
        assert f":{EU}:" in made.body["TableDescription"]["TableArn"]
        os.killpg(make.pid, signal.SIGINT)
        make.wait(30)
        assert log.read_text().count("stopping") == 2
        with pytest.raises(ProcessLookupError):
            os.killpg(make.pid, 0)
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(make.pid, signal.SIGKILL)
        make.wait()
