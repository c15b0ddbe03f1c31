"""What a release left while its features were at work (`workloads.py`) goes on in today's code.

The tests share one server for each recording, and each has tables of its own there. Three zones
start without the supervisor's folder, so all that they know comes from the system partition.
"""

from __future__ import annotations

import contextlib
import re
import shutil
from typing import Any, NamedTuple

import pytest

from cluster.archived import Archived
from released import answers, features, story, surface, workloads
from released.deployments import Deployment, OneProcess, nobody_at
from released.narrowings import narrowings
from released.releases import WITH_KEPT_TABLES, WITH_SYSTEM_PARTITION, marks_of, unpack
from released.workloads import DISABLED, GIVING_UP, KINESIS, PAGER, RETRYING, keys_in
from stator_core.features.cache.dax.stream import Method
from support import bulk_putting
from support.dax_wire import Client, dax_url
from support.vectors import keys_of, search

MARKS = {"one-process": [], "three-zones": [pytest.mark.long]}


class Opened(NamedTuple):
    deployment: Deployment
    expected: dict[str, Any]
    targets: workloads.Targets
    metrics_url: str
    graphs: dict[Any, int]  # The inode of each saved graph before the start.

    @property
    def server(self):
        return self.deployment.server


def recordings(**marks):
    slow = [pytest.mark.long, pytest.mark.thorough]
    encrypted = [
        pytest.param((release, workloads.ENCRYPTED), marks=slow, id=f"{release}-encrypted")
        for release in WITH_KEPT_TABLES
    ]
    return encrypted + [
        pytest.param((release, name), marks=[*marks_of(release), *more], id=f"{release}-{name}")
        for release in WITH_SYSTEM_PARTITION
        for name, more in (MARKS | marks).items()
    ]


def saved_graphs(deployment):
    return {each: each.stat().st_ino for each in deployment.data.glob("vectors/*")}


@pytest.fixture(scope="module", params=recordings())
def opened(request, tmp_path_factory):
    (release, name), folder = request.param, tmp_path_factory.mktemp("workloads")
    expected = unpack(release, f"workloads-{name}", folder)
    workloads.fix_etags(folder)
    name = name.removesuffix("-encrypted")
    if name == "three-zones":
        shutil.rmtree(folder / "data/control")
    with (
        nobody_at(expected["ports"]),
        workloads.Targets() as targets,
        workloads.DEPLOYMENTS[name](folder, expected["now"]) as deployment,
    ):
        graphs = saved_graphs(deployment)
        metrics_url = workloads.start(deployment, None, targets)
        deployment.settle()
        yield Opened(deployment, expected, targets, metrics_url, graphs)
        assert "Traceback" not in deployment.server.written, deployment.server.written


def assert_answered_alike(deployment, exchanges):
    assert exchanges
    for service, operation, request, then in exchanges:

        def answer(service=service, operation=operation, request=request, then=then):
            return answers.cut_to(then, features.ask(deployment, service, operation, **request))

        # A mapping is "Updating" until a new supervisor has heard from all storage nodes.
        story.wait_until(lambda: answer().get("State") != "Updating", "the mapping's state")
        assert answer() == then, operation


def delivered(opened, target, last):
    """The keys that a target has got, once it has got this one."""
    story.wait_until(lambda: last in keys_in(opened.targets.taken[target]), f"{last} at {target}")
    return keys_in(opened.targets.taken[target])


def test_users_and_sessions_keep_their_keys_and_policies(opened):
    put = {"TableName": "Credits", "Item": story.item(0)}

    for who in opened.expected["credentials"]:
        assert features.error_for(opened.deployment, who, "Scan", TableName="Credits") is None
        assert features.error_for(opened.deployment, who, "PutItem", **put) == (
            "AccessDeniedException"
        )


def test_triggers_keep_their_settings_and_go_on_where_they_were(opened):
    assert_answered_alike(opened.deployment, opened.expected["mappings"])
    enabling = {"UUID": opened.expected["uuids"][DISABLED], "Enabled": True}

    features.ask(opened.deployment, "lambda", "UpdateEventSourceMapping", **enabling)
    workloads.put(opened.server, "Mapped", "new")

    assert delivered(opened, RETRYING, "new") == ["waiting", "new"]
    assert delivered(opened, DISABLED, "new") == ["delivered", "waiting", "filtered", "new"]
    assert "delivered" not in delivered(opened, GIVING_UP, "new")


def test_dead_letters_are_listed_and_sent_again(opened):
    uuids, letters = opened.expected["uuids"], opened.expected["dead letters"]
    assert answers.cut_to(letters, workloads.dead_letters(opened.server, uuids)) == letters

    def is_redriven():
        answers.call(opened.server, "StatorRedriveDeadLetters", UUID=uuids[GIVING_UP])
        return workloads.dead_letters(opened.server, uuids) == []

    story.wait_until(is_redriven, "the redrive")

    assert {"waiting", "filtered"} <= set(keys_in(opened.targets.taken[GIVING_UP]))


def test_a_kinesis_destination_gets_what_was_waiting_and_what_follows(opened):
    assert_answered_alike(opened.deployment, opened.expected["destination"])

    workloads.put(opened.server, "Sent", "new")

    assert delivered(opened, KINESIS, "new") == ["waiting", "new"]
    for record in opened.targets.taken[KINESIS]:
        assert record["dynamodb"]["ApproximateCreationDateTimePrecision"] == "MICROSECOND"


def test_an_action_of_an_alarm_that_was_waiting_is_sent(opened):
    story.wait_until(lambda: opened.targets.taken[PAGER], "the action")

    assert "paging" in opened.targets.taken[PAGER][0]["Sns"]["Message"]


def names_of_the_attribute_list(server, expected):
    with contextlib.closing(Client(dax_url(server))) as client:
        return tuple(client.call(Method.DEFINE_ATTRIBUTE_LIST, expected["attribute list"]))


def test_the_cache_keeps_its_cluster_groups_events_and_attribute_lists(opened):
    assert_answered_alike(opened.deployment, opened.expected["cache"])
    assert names_of_the_attribute_list(opened.server, opened.expected) == workloads.ATTRIBUTE_NAMES


def test_a_vector_index_finds_its_items_with_the_graph_that_was_saved(opened):
    vectors = workloads.vectors(opened.expected["vectors"])
    assert bool(opened.graphs) == (len(vectors) == workloads.WITH_GRAPH)

    def assert_finds(names):
        for name in names:
            asked = search(*vectors[name], top_k=1, TableName="Vectors")
            assert keys_of(answers.call(opened.server, "SearchVectors", **asked)) == [name]

    def has_its_graph():
        assert_finds(list(vectors)[:1])  # A graph that nobody searches waits for an idle processor.
        page = workloads.metrics_page(opened.metrics_url)
        return not re.search(r"^stator_vectors_awaiting_graph\S* [1-9]", page, re.MULTILINE)

    story.wait_until(has_its_graph, "the graph")
    assert_finds(list(vectors)[:: len(vectors) // 20])

    # A graph that is built anew replaces the file.
    assert saved_graphs(opened.deployment) == opened.graphs
    assert "rebuilt" not in opened.server.written


def test_a_bulk_put_goes_on_and_counts_each_record_once(opened):
    assert_answered_alike(opened.deployment, opened.expected["finished bulk put"])
    described = lambda: workloads.bulk_put(opened.server, opened.expected["bulk put"])

    story.wait_until(lambda: "EndTime" in described(), "the end of the bulk put")

    assert bulk_putting.counts(described()) == ("COMPLETED", workloads.BULK_RECORDS, 0)
    items = sorted(story.items(opened.server, "Loading"), key=lambda each: each["pk"]["S"])
    assert items == workloads.bulk_items()
    (folder,) = opened.deployment.folder.glob(
        f"buckets/files/out/**/*{described()['BulkOperationArn'].rpartition('/')[2]}*/"
    )
    assert not list(folder.glob("output/*/*")), "a record has failed its condition on its own item"


def test_a_table_is_restored_to_a_moment_that_no_segment_had_yet(opened):
    moment, items = opened.expected["moments"][0]
    tables = {"SourceTableName": "Recovered", "TargetTableName": "Restored"}
    story.wait_until_restorable(opened.server, "Recovered", moment)

    answers.call(opened.server, "RestoreTableToPointInTime", **tables, RestoreDateTime=moment)

    story.wait_until_done(opened.server, ["Restored"])
    assert story.items(opened.server, "Restored") == items


def test_the_metrics_keep_their_types_and_labels(opened):
    delivered(opened, RETRYING, "waiting")
    page = workloads.metrics_page(opened.metrics_url)
    # Only a metric that has a series shows its labels.
    names = re.findall(r"^(\w+?)(?:_bucket)?[{ ]", page, re.MULTILINE)
    series = {f"metric {name}" for name in names}
    then = {name: each for name, each in opened.expected["metrics"].items() if name in series}
    # Its label `zone` comes with a node's first roll or trim of a feed, which may be hours away.
    if "metric stator_maintenance_total" in then:
        then["metric stator_maintenance_total"] = {"kind": "counter", "offers": ["work"]}

    assert any(name.startswith("metric stator_trigger_") for name in then)
    assert narrowings(then, dict(surface.of_metrics(page))) == {}


def test_it_may_be_a_copy_until_it_takes_its_outside_archive_over(opened):
    server = Archived(opened.server, None)
    is_shared = lambda: "stator archive take-over" in server.command("archive", "status").err

    story.wait_until(is_shared, "the report")
    assert server.command("archive", "take-over").code == 0
    assert not is_shared()


@pytest.mark.parametrize(
    "recording", recordings(**{"one-process": [pytest.mark.long, pytest.mark.thorough]})
)
def test_an_empty_server_restores_the_pool_from_its_bundles_and_records(recording, tmp_path):
    release, name = recording
    expected = unpack(release, f"workloads-{name}", tmp_path)
    shutil.rmtree(tmp_path / "data")
    moment, items = expected["moments"][1]
    with workloads.Targets() as targets, OneProcess(tmp_path, expected["now"]) as heir:
        workloads.start(heir, None, targets)

        words = "archive", "restore", "--all", "--allow-empty", "--time", moment
        said = Archived(heir.server, None).command(*words)

        assert said.code == 0, said
        assert story.items(heir.server, "Recovered") == items
        mappings = features.ask(heir, "lambda", "ListEventSourceMappings")["EventSourceMappings"]
        assert {each["UUID"] for each in mappings} == set(expected["uuids"].values())
        sent = answers.call(heir.server, "DescribeKinesisStreamingDestination", TableName="Sent")
        assert len(sent["KinesisDataStreamDestinations"]) == 1
        (cluster,) = features.ask(heir, "dax", "DescribeClusters")["Clusters"]
        assert cluster["ParameterGroup"]["ParameterGroupName"] == "brief"
        assert names_of_the_attribute_list(heir.server, expected) == workloads.ATTRIBUTE_NAMES
        user, _ = expected["credentials"]
        assert features.error_for(heir, user, "Scan", TableName="Credits") is None
        assert features.error_for(heir, user, "DeleteTable", TableName="Credits") is not None
