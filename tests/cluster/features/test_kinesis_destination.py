"""Separate pods send a table's changes to kinesalite, and an alarm's actions to a web server."""

from __future__ import annotations

import http.server
import json
import os
import shutil
import subprocess
import threading

import pytest

from cluster import separate
from support import blackbox
from support.monitoring.past_minutes import alarm
from support.service_clients import client_of

pytestmark = pytest.mark.long

VERSION = "3.3.3"
# Its own command listens on every address.
PROGRAM = "require(process.argv[1])({createStreamMs: 0}).listen(+process.argv[2], '127.0.0.1')"


def installed():
    """The folder of kinesalite, which npm fetches once."""
    if not (shutil.which("node") and shutil.which("npm")):
        # Only on a developer's machine: `.ci/run` installs both.
        pytest.skip("kinesalite needs Node and npm (apt-get install npm)")
    folder = blackbox.CACHE / f"kinesalite-{VERSION}"
    if not folder.exists():
        own = folder.with_name(f"{folder.name}.{os.getpid()}")
        own.mkdir(parents=True)
        flags = ["--prefix", str(own), "--no-audit", "--no-fund", "--ignore-scripts"]
        subprocess.run(["npm", "install", *flags, f"kinesalite@{VERSION}"], check=True, timeout=600)
        try:
            own.rename(folder)
        except OSError:  # Another run was first.
            shutil.rmtree(own)
    return folder / "node_modules" / "kinesalite"


@pytest.fixture
def kinesalite(tmp_path):
    port = blackbox.free_port()
    server = blackbox.Server(["node", "-e", PROGRAM, str(installed()), str(port)], tmp_path, port)
    yield server.start()
    server.kill()


@pytest.fixture
def pods(tmp_path):
    (tmp_path / "pods").mkdir()
    made = separate.Pods(tmp_path / "pods")
    yield made
    made.end()


@pytest.fixture
def pager():
    """Its URL, and the events that it has got."""
    events = []

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            events.append(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
            self.send_response(204)
            self.end_headers()

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}", events
        server.shutdown()


def shards_of(kinesis):
    """The records of each."""
    for shard in kinesis.list_shards(StreamName="changes")["Shards"]:
        start = {"ShardId": shard["ShardId"], "ShardIteratorType": "TRIM_HORIZON"}
        iterator = kinesis.get_shard_iterator(StreamName="changes", **start)["ShardIterator"]
        yield [
            json.loads(it["Data"]) for it in kinesis.get_records(ShardIterator=iterator)["Records"]
        ]


def test_changes_reach_kinesis_and_actions_their_function(kinesalite, pager, pods, tmp_path):
    for name, value in (("AWS_ACCESS_KEY_ID", "id"), ("AWS_SECRET_ACCESS_KEY", "not-to-be-seen")):
        (tmp_path / name).write_text(value)
    flags = f"--kinesis-endpoint={kinesalite.url}", f"--kinesis-credentials={tmp_path}"
    for zone in separate.ZONES:
        pods.start_node(zone)
    pods.start_supervisor(f"--function=page={pager[0]}", *flags)
    server = pods.start_gateway("", f"--audit={tmp_path / 'audit'}")
    client, kinesis = separate.client_of(server), client_of("kinesis", kinesalite.url)
    separate.create_music(client)
    arn = "arn:aws:kinesis:us-east-1:111122223333:stream/changes"

    def change(operation, status):
        def look():
            answer = client.describe_kinesis_streaming_destination(TableName="Music")
            (found,) = answer["KinesisDataStreamDestinations"]
            return found if found["DestinationStatus"] == status else None

        operation(TableName="Music", StreamArn=arn)
        return blackbox.wait_for(look, status)

    failed = change(client.enable_kinesis_streaming_destination, "ENABLE_FAILED")
    assert "ResourceNotFoundException" in failed["DestinationStatusDescription"]
    kinesis.create_stream(StreamName="changes", ShardCount=2)
    change(client.enable_kinesis_streaming_destination, "ACTIVE")
    for number in range(60):
        item = {"pk": {"S": str(number % 20)}, "n": {"N": str(number)}}
        blackbox.surely(client.put_item, TableName="Music", Item=item)

    def by_shard():
        shards = [
            {int(it["dynamodb"]["NewImage"]["n"]["N"]) for it in its} for its in shards_of(kinesis)
        ]
        return shards if set().union(*shards) == set(range(60)) else None

    one, other = blackbox.wait_for(by_shard, "all records")
    assert one and other and not {it % 20 for it in one} & {it % 20 for it in other}
    change(client.disable_kinesis_streaming_destination, "DISABLED")

    cloudwatch, head = client_of("cloudwatch", server.url), "us-east-1:111122223333"
    actions = [f"arn:aws:sns:{head}:page", f"arn:aws:lambda:{head}:function:page"]
    cloudwatch.put_metric_alarm(**alarm(AlarmActions=actions))
    cloudwatch.set_alarm_state(AlarmName="Busy", StateValue="ALARM", StateReason="a drill")
    blackbox.wait_for(lambda: len(pager[1]) >= 2 or None, "both actions")
    assert pager[1][0]["Records"][0]["Sns"]["Subject"] == 'ALARM: "Busy" in US East (N. Virginia)'
    assert pager[1][-1]["alarmData"]["state"]["reason"] == "a drill"

    def audited():
        lines = (tmp_path / "audit").read_text().splitlines()
        return any('"destinationStatus":"DISABLING"' in it and arn in it for it in lines) or None

    blackbox.wait_for(audited, "the audit of Disable")
    pods.end()
    files = [each for each in (tmp_path / "pods").rglob("*") if each.is_file()]
    assert files and not [each for each in files if b"not-to-be-seen" in each.read_bytes()]
