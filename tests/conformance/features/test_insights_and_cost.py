"""Hot keys and costs of real traffic, in one process and in three zones, as users ask for them."""

from __future__ import annotations

import json
import os
import time
import urllib.request

import pytest

from stator_node.features.capacity.cost.price_file import SHIPPED
from support import blackbox, forked
from support.blackbox import switch_insights_on, wait_for
from support.service_clients import PROTOCOLS, client_of
from support.table_bodies import attributes, index, provisioned_body, ranged_body

HOT = "\x1b[2Jhot"
ZONES = ["1", pytest.param("3", marks=pytest.mark.long)]


def key(pk, sk=1):
    return {"pk": {"S": pk}, "sk": {"N": str(sk)}}


@pytest.fixture(scope="module", params=ZONES, ids=["one process", "three zones"])
def server(request, tmp_path_factory):
    """Music has had 42 write units and 6 read units; its global index 20 and a half."""
    if request.config.getoption("--url"):
        pytest.skip("needs a server of its own")
    folder, port = tmp_path_factory.mktemp("insights"), blackbox.free_port()
    (folder / "prices.toml").write_text(SHIPPED.read_text().replace("us-east-1", "own-1"))
    options = "--zones", request.param, "--prices", "prices.toml", "--metrics-port", str(port)
    server = blackbox.Stator(folder, *options, "--enforce-capacity").start()
    server.zones, server.metrics = request.param, f"http://127.0.0.1:{port}/metrics"
    server.client = client = blackbox.boto3_client(server.url)
    server.cloudwatch = {each: client_of("cloudwatch", server.url, each) for each in PROTOCOLS}
    try:
        indexes = {
            "GlobalSecondaryIndexes": [index("by-a", "a")],
            "LocalSecondaryIndexes": [index("by-b", "pk", "b")],
        }
        types = attributes(pk="S", sk="N", a="S", b="N")
        client.create_table(**ranged_body(AttributeDefinitions=types, **indexes))
        blackbox.wait_until_active(client, "Music")
        switch_insights_on(client, "Music")
        switch_insights_on(client, "Music", IndexName="by-a")
        use(client)
        yield server
    finally:
        server.stop()


def use(client):
    for number in range(20):
        client.put_item(TableName="Music", Item=key(HOT, number % 2))
    puts = [{"PutRequest": {"Item": key(f"cold {n}") | {"a": {"S": "red"}}}} for n in range(18)]
    client.batch_write_item(RequestItems={"Music": puts})
    client.transact_write_items(TransactItems=[{"Put": {"TableName": "Music", "Item": key(HOT)}}])
    for number in range(2):
        client.delete_item(TableName="Music", Key=key(f"cold {number}"))
    strongly = {"TableName": "Music", "ConsistentRead": True}
    client.get_item(Key=key(HOT), **strongly)
    client.batch_get_item(RequestItems={"Music": {"Keys": [key(HOT)], "ConsistentRead": True}})
    values = {"ExpressionAttributeValues": {":k": {"S": HOT}}}
    client.query(KeyConditionExpression="pk = :k", **values, **strongly)
    client.query(KeyConditionExpression="pk = :k", IndexName="by-b", **values, **strongly)
    client.query(
        KeyConditionExpression="pk = :k AND sk > :n",
        **strongly,
        ExpressionAttributeValues={":k": {"S": HOT}, ":n": {"N": "0"}},
    )
    client.scan(**strongly)
    red = {"KeyConditionExpression": "a = :k", "ExpressionAttributeValues": {":k": {"S": "red"}}}
    client.query(TableName="Music", IndexName="by-a", **red)


def stator(server, *words):
    """The command's exit code and what it printed."""
    place = ("--folder", "data") if words[0] == "cluster" else ("--endpoint-url", server.url)
    environment = {name: it for name, it in os.environ.items() if not name.startswith("AWS_")}
    done = forked.run(*words, *place, folder=server.folder, environment=environment, seconds=60)
    return done.returncode, done.stdout + done.stderr


def report(server, kind, protocol="json", **index):
    shown = server.client.describe_contributor_insights(TableName="Music", **index)
    (rule,) = (each for each in shown["ContributorInsightsRuleList"] if f"-{kind}-" in each)
    span = {"StartTime": time.time() - 600, "EndTime": time.time() + 60, "Period": 3_600}
    cloudwatch = server.cloudwatch[protocol]
    answer = cloudwatch.get_insight_rule_report(RuleName=rule, MaxContributorCount=2, **span)
    top = [(*each["Keys"], each["ApproximateAggregateValue"]) for each in answer["Contributors"]]
    return answer["AggregateValue"], top


@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_the_rules_of_a_table_and_an_index_report_their_keys(server, protocol):
    name = (
        HOT if protocol != "query" else HOT.replace("\x1b", "\ufffd")
    )  # XML has no such character
    total, partitions = report(server, "PKC", protocol)

    assert (total, partitions[0], partitions[1][1]) == (3 * 42 + 5, (name, 3 * 22 + 5), 6)
    assert report(server, "SKC", protocol)[1] == [(name, "1", 3 * 12 + 2), (name, "0", 3 * 10)]
    assert report(server, "PKC", protocol, IndexName="by-a") == (60.5, [("red", 60.5)])
    assert report(server, "PKT", protocol) == (0, [])


def test_the_command_prints_them_as_text(server):
    words = ("cluster", "hot") if server.zones == "3" else ("hot",)

    code, text = stator(server, *words, "Music", "--top", "1")

    assert (code, text.splitlines()[2].split()) == (0, ["71", "54.2%", 'pk="\\u001b[2Jhot"'])
    assert "Table: Art not found" in stator(server, *words, "Art")[1]


def test_the_busiest_caller_is_listed_with_its_table_and_operation(server):
    words = ("cluster", "callers") if server.zones == "3" else ("callers",)

    rows = json.loads(stator(server, *words, "Music", "--json")[1])["Callers"]

    assert [each["Requests"] for each in rows if each["Operation"] == "PutItem"] == [20]
    assert "Table: Art not found" in stator(server, *words, "Art")[1]


def test_the_most_throttled_key_has_every_refusal(server):
    client, refusals = server.client, 0
    units = {"ReadCapacityUnits": 1, "WriteCapacityUnits": 1}
    client.create_table(**provisioned_body(TableName="Slow", ProvisionedThroughput=units))
    blackbox.wait_until_active(client, "Slow")
    switch_insights_on(client, "Slow", "THROTTLED_KEYS")
    for _ in range(10):
        try:
            client.put_item(TableName="Slow", Item={"pk": {"S": "a"}, "v": {"S": "v" * 300_000}})
        except client.exceptions.ProvisionedThroughputExceededException:
            refusals += 1

    (slow,) = json.loads(stator(server, "hot", "Slow", "--output", "json")[1])["Insights"]

    (ranking,) = slow["Rankings"]
    assert ranking["Kind"] == "throttled"
    assert ranking["Keys"] == [{"Key": {"pk": {"S": "a"}}, "Count": refusals}]
    listed = server.cloudwatch["json"].list_metrics()["Metrics"]
    assert not [each for each in listed if each["MetricName"].startswith("Stator")]


def test_the_cost_is_of_the_units_that_were_consumed(server):
    doubled = server.folder / "doubled"
    doubled.write_text(SHIPPED.read_text().replace("0.625", "1.25"), encoding="utf-8-sig")

    answers = [
        json.loads(stator(server, "cost", "Music", "--output", "json", *more)[1])
        for more in ((), ("--prices", str(doubled)))
    ]

    assert [each["Region"] for each in answers] == ["own-1", "us-east-1"]
    for answer, price in zip(answers, (0.625, 1.25), strict=True):
        (table,) = answer["Tables"]
        months = max(table["MeasuredSeconds"], 60) / (730 * 3_600)
        dollars = (6.5 * 0.125 + 62 * price) / 1e6 / months
        assert table["DollarsPerMonth"]["OnDemand"] == pytest.approx(dollars, rel=0.01)


@pytest.mark.long
def test_the_metrics_have_share_and_cost_and_no_key(server):
    names = (
        "stator_table_hottest_key_share{",
        'index="by-a",kind="accessed"',  # It may come a report after the table's.
        "stator_table_cost_dollars_per_month{",
    )

    def look():
        with urllib.request.urlopen(server.metrics) as answer:
            page = answer.read().decode()
        return page if all(name in page for name in names) else None

    page = wait_for(look, "the figures")

    assert 'mode="on_demand"' in page
    assert "Jhot" not in page
