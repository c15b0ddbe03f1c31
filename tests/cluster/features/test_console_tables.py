"""The console's pages of a table before clusters: a shard that splits, and a Table object."""

import html
import re
from contextlib import closing, contextmanager

from cluster.fake_operator import FakeOperator
from cluster.separate import ZONES, Pods, client_of, create_music
from support.blackbox import boto3_client, surely, wait_for, wait_until_active
from support.console.console import ConsoleProcess
from support.console.console_tables import described, page_of
from support.console.console_visitor import Visitor
from support.table_bodies import create_body


@contextmanager
def visiting(folder, url):
    console = ConsoleProcess(folder / "console", url).start()
    try:
        yield Visitor(console.url)
    finally:
        console.stop()


def test_records_come_once_through_a_split(zones, tmp_path):
    name, seen = "Followed", []
    stream = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
    with closing(boto3_client(zones.url)) as client, visiting(tmp_path, zones.url) as visitor:
        client.create_table(**create_body(TableName=name, StreamSpecification=stream))
        wait_until_active(client, name)
        asked = {"arn": described(client, name)["LatestStreamArn"]}

        def next_round():
            shown = visitor.post(f"/tables/{name}/stream/records", **asked)
            if shown.status == 200:  # The page asks again, too.
                asked["place"] = html.unescape(re.search(r'value="([^"]*)"', shown.html)[1])
                seen.extend(map(int, re.findall(r'pk = "(\d+)"', shown.text)))
            return shown.text

        def write(numbers):
            for each in numbers:
                surely(client.put_item, TableName=name, Item={"pk": {"S": str(each)}})

        wait_for(lambda: "1 shard" in next_round() or None, "the first shard")
        write(range(20))
        zones.ask("split", name)
        write(range(20, 40))
        wait_for(lambda: "2 shards" in next_round() or None, "its children")
        write(range(40, 60))
        wait_for(lambda: (next_round() and len(seen) >= 60) or None, "all records")
        client.delete_table(TableName=name)

    assert sorted(seen) == [*range(60)]


def test_pages_say_what_belongs_to_a_table_object(tmp_path):
    pods, here = Pods(tmp_path), "/tables/Music"
    try:
        for zone in ZONES:
            pods.start_node(zone)
        pods.start_supervisor("--tables-by-operator")
        gateway = pods.start_gateway()
        with (
            FakeOperator(pods.operator_port) as operator,
            closing(client_of(gateway)) as client,
            visiting(tmp_path, gateway.url) as visitor,
        ):
            create_music(client)
            for part in ("", "/indexes", "/stream", "/capacity", "/policy"):
                assert "spec.tableName=Music" in page_of(visitor, here + part).text
            assert visitor.post(f"{here}/tags", tag="team").location == here
            wanted = operator.objects["Music"]
            assert wanted["table"]["Tags"] == [{"Key": "team", "Value": ""}]
            assert "This server has no archive" in page_of(visitor, f"{here}/backups").text

            wanted["generation"] += 1
            wanted["table"] |= {
                "BillingMode": "PROVISIONED",
                "ProvisionedThroughput": {"ReadCapacityUnits": 5, "WriteCapacityUnits": 5},
                "AutoScaling": {"Write": {"MinCapacity": 5, "MaxCapacity": 9}},
                "PointInTimeRecovery": {"Enabled": False},
            }
            operator.put("Music")

            scaling = lambda: page_of(visitor, f"{here}/capacity").text
            wait_for(lambda: "autoScaling.write" in scaling() or None, "the object's target")
            assert "autoScaling.read" not in scaling()
            assert "spec.pointInTimeRecovery" in page_of(visitor, f"{here}/backups").text
    finally:
        pods.end()
