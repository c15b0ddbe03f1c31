"""Dashboards: Prometheus' own tool takes every query, and finds in real scrapes what each asks."""

from __future__ import annotations

import contextlib
import json
import re
import subprocess
import urllib.request

import pytest
import yaml

from gateways import flood_a_small_table
from stator_core.engine.throttling.allowance import Limit
from support.api.strict_server import serving
from support.blackbox import REGION, Connection, free_port, wait_for
from testbed.chart import CHART, Helm, of_kind, values

MONITORING = CHART / "monitoring"
FILES = {"stator.json": "dashboard", "stator-pool.json": "pool", "stator-table.json": "table"}
VARIABLES = {"$namespace": "a", "$pool": "one", "$table": "Small", "$__rate_interval": "5m"}
# test_chart.py has the metrics of operator and storage pods.
NAME = re.compile(r"\bstator_(?!dev_|operator_|storage_)\w+")
UNSCRAPED = (
    "core/stator_core/exposition.py",
    "node/stator_node/engine/supervisor/lacking_copies.py",
    "node/stator_node/features/access/accounts/account_cache.py",
    "node/stator_node/features/global_tables/lacking_tables.py",
    "node/stator_node/features/global_tables/membership/service.py",
    "node/stator_node/features/global_tables/replication/replicator.py",
    "node/stator_node/features/global_tables/strong/hosted_members.py",
)
LATE = ('kind="accessed"', 'kind="throttled"', 'mode="on_demand"')  # hot keys and cost


def dashboard(name):
    return json.loads((MONITORING / f"{name}.json").read_text())


def queries(name):
    """Those of its panels and of its variables, with the values that somebody might choose."""
    board = dashboard(name)
    found = [target["expr"] for panel in board["panels"] for target in panel.get("targets", ())]
    found += [
        f'{asked[1]} and on ({asked[2]}) {{{asked[2]}!=""}}'
        for variable in board["templating"]["list"]
        if (asked := re.fullmatch(r"label_values\((.+), (\w+)\)", variable["query"]))
    ]
    declared = {f"${each['name']}" for each in board["templating"]["list"]} | {"$__rate_interval"}
    assert set(re.findall(r"\$\w+", "".join(found))) <= declared
    return [re.sub(r"\$\w+", lambda word: VARIABLES[word[0]], each) for each in found]


def ask(promtool, folder, words, content):
    (file := folder / "asked.yaml").write_text(yaml.safe_dump(content))
    done = subprocess.run([promtool, *words, file], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


def use(server):
    """Give each kind of metric something to tell."""
    client = server.client(REGION)
    flood_a_small_table(client, "Small")
    client.update_contributor_insights(TableName="Small", ContributorInsightsAction="ENABLE")
    server.scale_writes("table/Small", REGION)
    watch = server.client(REGION, "cloudwatch")
    watch.put_metric_alarm(
        AlarmName="errors",
        Namespace="AWS/DynamoDB",
        MetricName="SystemErrors",
        Statistic="Sum",
        Period=60,
        EvaluationPeriods=1,
        Threshold=1,
        ComparisonOperator="GreaterThanThreshold",
    )
    watch.set_alarm_state(AlarmName="errors", StateValue="ALARM", StateReason="a test")
    stream = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
    table = server.create("Streamed", REGION, StreamSpecification=stream)
    server.client(REGION, "lambda").create_event_source_mapping(
        EventSourceArn=table["LatestStreamArn"],
        FunctionName="idle",
        StartingPosition="LATEST",
    )


def scrape(server, port):
    """The page, once it has the metrics that are worked out in the background."""
    client, key = server.client(REGION), {"TableName": "Small", "Key": {"pk": {"S": "hot"}}}
    client.get_item(**key)
    with contextlib.suppress(client.exceptions.ProvisionedThroughputExceededException):
        client.delete_item(**key)
    with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics") as answer:
        page = answer.read().decode()
    return page if all(label in page for label in LATE) else None


@pytest.fixture(scope="module")
def scraped(tmp_path_factory):
    """The series of a server that enforces capacity and of one that does not, as of one pool."""
    series, folder = {}, tmp_path_factory.mktemp("scraped")
    with contextlib.ExitStack() as running:
        servers = {}
        for pod, flags in (("hard", ["--enforce-capacity"]), ("easy", [])):
            port = free_port()
            flags += [f"--metrics-port={port}", f"--function=idle=http://127.0.0.1:{port}"]
            flags += [f"--cache-port={(cache_port := free_port())}"]
            server = running.enter_context(serving(folder / pod, *flags))
            servers[pod] = server, port
            use(server)
            cache = running.enter_context(
                contextlib.closing(Connection(f"http://127.0.0.1:{cache_port}"))
            )
            assert cache.call("Scan", {"TableName": "Streamed"}).status == 200
        pages = {"hard": wait_for(lambda: scrape(*servers["hard"]), "all figures", 90)}
        with urllib.request.urlopen(f"http://127.0.0.1:{servers['easy'][1]}/metrics") as answer:
            pages["easy"] = answer.read().decode()
    for pod, page in pages.items():
        for name, labels, value in re.findall(r"^(stator_\w+)(?:\{(.*)\})? (\S+)$", page, re.M):
            added = f'namespace="a",stator_dev_pool="one",pod="{pod}"'
            grows = name.endswith(("_total", "_bucket", "_count", "_sum"))
            series[f"{name}{{{added},{labels}}}"] = f"0+{value}x10" if grows else f"{value}x10"
    return series


@pytest.mark.parametrize("name", FILES.values())
def test_prometheus_takes_every_query(promtool, tmp_path, name):
    rules = [{"record": f"query_{n}", "expr": each} for n, each in enumerate(queries(name))]

    assert len(rules) > 10
    ask(promtool, tmp_path, ("check", "rules"), {"groups": [{"name": name, "rules": rules}]})


@pytest.mark.parametrize("name", ["pool", "table"])
def test_every_query_finds_something_in_real_scrapes(promtool, tmp_path, scraped, name):
    found = [{"labels": "{}", "value": 1}]
    test = {
        "interval": "1m",
        "input_series": [{"series": each, "values": line} for each, line in scraped.items()],
        "promql_expr_test": [
            {"expr": f"count({each}) > bool 0", "eval_time": "10m", "exp_samples": found}
            for each in queries(name)
        ],
    }

    ask(promtool, tmp_path, ("test", "rules"), {"tests": [test]})


@pytest.mark.parametrize("file", sorted(each.name for each in MONITORING.iterdir()))
def test_every_metric_that_is_named_is_one_that_the_product_gives(scraped, file):
    """Metrics of Regions, supervisors, accounts and a cut page are in the source alone."""
    given = {each.partition("{")[0] for each in scraped}
    for module in UNSCRAPED:
        source = (CHART.parents[1] / module).read_text()
        given |= set(re.findall(r'"(stator_\w+)"', source))
        for head in re.findall(r'f"(stator_\w+)\{', source):
            given |= {head + name for name in re.findall(r'"(\w+)"', source)}

    asked = set(NAME.findall((MONITORING / file).read_text()))

    assert asked
    assert asked - given == set()


def test_the_alerts_on_tables_ask_for_labels_that_their_metrics_have(scraped):
    labels, words = {}, {f'limit="{each.value}"' for each in Limit}
    for each in scraped:
        labels.setdefault(each.partition("{")[0], set()).update(re.findall(r'(\w+)="', each))
        words.update(re.findall(r'\w+="[^"]*"', each))
    (group,) = yaml.safe_load((MONITORING / "alerts.yaml").read_text())["groups"]

    for query in (each["expr"] for each in group["rules"]):
        if names := re.findall(r"stator_(?:table|alarm)_\w+", query):
            grouped = ",".join(re.findall(r"\b(?:by|on) \((.*?)\)", query))
            asked = {*re.findall(r"\w+", grouped), *re.findall(r'(\w+)[=!]~?"', query)}
            assert asked <= set().union(*(labels[name] for name in names)), query
            assert set(re.findall(r'\w+="[^"]*"', query)) <= words, query


def test_the_chart_has_each_dashboard_in_a_config_map_for_the_sidecar(helm, tmp_path):
    render, shown = Helm(helm, tmp_path).render, {}
    for each in of_kind(render(values(dashboards={"enabled": True})), "ConfigMap"):
        assert each["metadata"]["labels"]["grafana_dashboard"] == "1"
        shown |= {key: json.loads(text) for key, text in each["data"].items()}

    assert shown == {key: dashboard(name) for key, name in FILES.items()}
    assert len({each["uid"] for each in shown.values()}) == len(FILES)
    assert of_kind(render(values()), "ConfigMap") == []
