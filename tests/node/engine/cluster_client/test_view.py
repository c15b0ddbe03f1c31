"""A gateway's view from pods' reports: the newest report wins, and silence changes nothing."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from typing import Any

import orjson
import pytest

from stator_core.errors import ResourceNotFoundException, ServiceUnavailable
from stator_core.model.keys.key_format import HASH_SPACE
from stator_node.engine.cluster_client.catalog_copy import CatalogCopy
from stator_node.engine.cluster_client.partition_view import REPORT_AGE_SECONDS_MAX
from stator_node.engine.cluster_client.view import (
    FIRST_REPORTS_SECONDS,
    POLL_SECONDS,
    REPORT_SECONDS_MAX,
    ClusterView,
)
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.links import Address, Answer
from stator_node.memory import ManualClock
from stator_node.pending import Pending
from support.deleted_tables.kept_tables import kept
from support.engine.scripted_links import (
    NODES,
    LoopClock,
    ScriptedLinks,
    music,
    partition,
    replica,
    reports,
    result,
)
from support.engine.scripted_view import Seen
from support.virtual_time import run

HALF = HASH_SPACE // 2


@pytest.fixture
def seen() -> Seen:
    return Seen()


def test_tables_partitions_and_leaders_follow_from_reports_alone(seen: Seen) -> None:
    table = music()
    descriptor = partition(table)

    view = seen.receive(
        n1=[replica(table, descriptor)],
        n2=[replica(table, descriptor, leads=True, term=3)],
        n3=[replica(table, descriptor)],
    )

    assert view.serving("Music") == table
    assert view.serving(table.arn) == table
    assert view.partition_of(table.identifier, HALF) == descriptor
    assert view.partitions_of(table.identifier, 0, HASH_SPACE) == [descriptor]
    assert view.leader(descriptor) == "n2"


@pytest.mark.parametrize(
    "name", ["Nothing", "arn:aws:dynamodb:us-east-1:222222222222:table/Music", "music"]
)
def test_a_table_of_another_name_or_account_is_not_found(seen: Seen, name: str) -> None:
    table = music()
    view = seen.receive(n1=[replica(table, partition(table), leads=True)], n2=[])
    view.learn_catalog(CatalogCopy([table], 0))

    with pytest.raises(ResourceNotFoundException):
        view.serving(name)


def test_only_the_catalog_denies_a_table_whatever_the_pods_report(seen: Seen) -> None:
    table = music()
    view = seen.receive(n1=[], n2=[], n3=[])
    with pytest.raises(ServiceUnavailable):
        view.serving("Music")

    view.learn_catalog(CatalogCopy([], 0))
    with pytest.raises(ResourceNotFoundException):
        view.serving("Music")

    # The name may have its next table by now.
    view.learn_catalog(CatalogCopy([table], 0))
    with pytest.raises(ServiceUnavailable):
        seen.receive(n1=[replica(kept(table), partition(table))]).serving("Music")


def test_what_was_heard_is_known_while_the_poll_waits_for_a_late_pod() -> None:
    async def main() -> None:
        table = music()
        held = [replica(table, partition(table), leads=True)]
        view = ClusterView(ScriptedLinks(reports({"n1": held, "n2": held})), LoopClock(), "z1")
        for number, node_id in enumerate(NODES, 1):
            view.join(node_id, f"z{number}", Address("127.0.0.1", number))
        request = view.links.request
        view.links.request = lambda node, *rest: Pending() if node == "n3" else request(node, *rest)
        polling = asyncio.create_task(view.poll())
        await asyncio.sleep(0.5)
        assert not polling.done()
        assert view.serving("Music") == table
        polling.cancel()

    run(main())


def test_the_first_reports_are_of_everybody_but_who_is_silent() -> None:
    async def main() -> tuple[float, float]:
        links = ScriptedLinks(lambda _: Answer(Status.UNAVAILABLE, b""))
        view = ClusterView(links, LoopClock(), "z1")  # type: ignore[arg-type]
        for number, node_id in enumerate(NODES, 1):
            view.join(node_id, f"z{number}", Address("127.0.0.1", number))
        loop = asyncio.get_running_loop()
        begun = loop.time()
        some = reports({"n1": [], "n2": []})
        loop.call_later(1.0, lambda: setattr(links, "answer", some))
        await view.first_reports(lambda: True)
        silent = loop.time() - begun
        links.answer = reports({"n1": [], "n2": [], "n3": []})
        await view.first_reports(lambda: True)
        return silent, loop.time() - begun - silent

    silent, all_there = run(main())

    assert silent > FIRST_REPORTS_SECONDS
    assert all_there < REPORT_SECONDS_MAX


def test_who_waits_for_reports_can_stop_waiting(seen: Seen) -> None:
    seen.links.answer = lambda _: Answer(Status.UNAVAILABLE, b"")
    left = [True, True, False]
    run(seen.view.first_reports(lambda: left.pop(0)))
    assert not left


@pytest.mark.parametrize("status,found", [("CREATING", False), ("UPDATING", True)])
def test_a_table_serves_once_it_was_active(seen: Seen, status: str, found: bool) -> None:
    table = replace(music(), status=status)
    view = seen.receive(n1=[replica(table, partition(table), leads=True)], n2=[])
    view.learn_catalog(CatalogCopy([], -1))

    if found:
        assert view.serving("Music") == table
    else:
        with pytest.raises(ResourceNotFoundException):
            view.serving("Music")


def test_a_node_may_move_and_may_leave(seen: Seen) -> None:
    seen.view.join("n1", "z1", Address("127.0.0.1", 99))
    assert seen.links.addresses["n1"].port == 99

    seen.view.leave("n1")
    assert "n1" not in seen.links.addresses
    assert "n1" not in seen.view.nodes
    seen.view.leave("n1")


def test_a_silent_node_holds_a_round_up_for_a_bounded_time() -> None:
    async def main() -> None:
        table = music()
        links = ScriptedLinks(reports({"n1": [replica(table, partition(table), leads=True)]}))
        view = ClusterView(links, LoopClock(), "z1")  # type: ignore[arg-type]
        for node_id in NODES:
            view.join(node_id, "z", Address("127.0.0.1", 1))
        began = asyncio.get_running_loop().time()
        await view.poll()
        assert asyncio.get_running_loop().time() - began <= REPORT_SECONDS_MAX + 0.01
        assert view.serving("Music") == table

    run(main())


def news(
    replicas: list[dict[str, Any]], version: int, *, whole: bool, held: list[int] | None = None
) -> Answer:
    """What a pod says that keeps a book of its reports."""
    members = {"partitions": replicas, "book": ["b", version], "is_whole": whole}
    return result(members if held is None else members | {"held": held})


def test_of_a_report_only_what_is_new_is_asked_for_and_kept_with_the_rest(seen: Seen) -> None:
    table = music()
    left = partition(table, 1, 0, HALF)
    right = partition(table, 2, HALF, HASH_SPACE)
    answers = [
        news([replica(table, left, leads=True), replica(table, right)], 5, whole=True),
        news([replica(table, right, leads=True, term=2)], 6, whole=False),
        news([], 7, whole=False, held=[2]),
        news([replica(table, left)], 1, whole=True),
    ]
    seen.links.answer = lambda asked: answers.pop(0) if asked.node_id == "n1" else None
    view, node = seen.view, seen.view.nodes["n1"]

    run(view.poll())
    assert (view.leader(left), view.leader(right)) == ("n1", None)
    run(view.poll())
    assert (view.leader(left), view.leader(right)) == ("n1", "n1")
    assert list(node.replicas) == [1, 2]
    run(view.poll())
    assert list(node.replicas) == [2]
    assert view.partition_of(table.identifier, 0) is None
    run(view.poll())
    assert list(node.replicas) == [1]
    assert view.partition_of(table.identifier, HALF) is None

    asked = [each.body for each in seen.links.asked if each.node_id == "n1"]
    assert [orjson.loads(each)["book"] if each else None for each in asked] == [
        None, ["b", 5], ["b", 6], ["b", 7]
    ]  # fmt: skip


def test_of_two_polls_at_once_the_one_that_is_behind_changes_nothing(seen: Seen) -> None:
    table = music()
    descriptor = partition(table)
    late: Pending[Answer] = Pending()
    early: Pending[Answer] = Pending()
    waiting = [late, early]
    seen.links.request = lambda node_id, *_: waiting.pop(0) if node_id == "n1" else Pending()
    for node_id in ("n2", "n3"):
        seen.view.leave(node_id)

    async def main() -> None:
        polls = [asyncio.ensure_future(seen.view.poll()) for _ in range(2)]
        await asyncio.sleep(0)
        early.resolve(news([replica(table, descriptor, leads=True, term=4)], 9, whole=True))
        await asyncio.sleep(0)
        late.resolve(news([replica(table, descriptor, term=3)], 8, whole=True))
        await asyncio.gather(*polls)

    run(main())
    assert seen.view.leader(descriptor) == "n1"
    assert seen.view.nodes["n1"].book == ["b", 9]


def test_a_node_that_leaves_takes_its_report_along(seen: Seen) -> None:
    table = music()
    view = seen.receive(n1=[replica(table, partition(table), leads=True)], n2=[], n3=[])

    view.leave("n1")
    seen.receive(n2=[], n3=[])

    assert view.tables == {}
    assert view.maps == {}


def test_a_node_that_refuses_to_report_keeps_its_last_report(seen: Seen) -> None:
    table = music()
    seen.receive(n1=[replica(table, partition(table), leads=True)])
    heard_at = seen.view.nodes["n1"].heard_at

    seen.clock.advance(1.0)
    seen.links.answer = lambda _: Answer(Status.UNAVAILABLE, b"")
    run(seen.view.poll())

    assert seen.view.nodes["n1"].heard_at == heard_at
    assert seen.view.serving("Music") == table


def test_a_node_that_another_reaches_again_is_worth_a_detour() -> None:
    links = ScriptedLinks()
    view = ClusterView(links, ManualClock(), "z1")
    view.join("n1", "z1", Address("127.0.0.1", 1))
    for unreached in (["n2", "n3"], ["n3"], ["n3"]):
        links.answer = lambda _, unreached=unreached: result({"unreached": unreached})
        run(view.poll())

    assert links.may_run == ["n2"]


def test_a_silent_pod_does_not_delay_the_news_of_the_others(seen):
    table, request = music(), seen.links.request
    view = seen.receive(n1=[], n2=[], n3=[])
    seen.links.request = lambda node, *rest: Pending() if node == "n3" else request(node, *rest)

    async def main():
        polling = asyncio.create_task(view.run())
        await asyncio.sleep(0.1)
        seen.links.answer = reports({"n1": [replica(table, partition(table), leads=True)]})
        await asyncio.sleep(POLL_SECONDS)
        polling.cancel()

    run(main())

    assert view.serving("Music") == table


def test_a_gateway_that_hears_no_pod_does_not_say_that_a_table_is_missing(seen):
    table = music()
    view = seen.receive(n1=[replica(table, partition(table), leads=True)], n2=[], n3=[])

    seen.clock.advance(REPORT_AGE_SECONDS_MAX + 1)

    assert view.serving("Music") == table
    with pytest.raises(ServiceUnavailable):
        view.serving("CreatedMeanwhile")


def test_a_gateway_of_thirty_pods_makes_up_for_a_lost_report_within_two_seconds():
    async def main():
        links = ScriptedLinks()
        view = ClusterView(links, LoopClock(), "z1")
        for number in range(30):
            view.join(f"n{number}", f"z{number % 3}", Address("127.0.0.1", 1))
        report = {"book": ["first", 1], "members": view.members()}
        links.answer = lambda _: result(report)
        await view.poll()

        links.answer = lambda _: None
        following = asyncio.create_task(view.run())
        await asyncio.sleep(0.1)
        table = music()
        links.answer = lambda _: result(report | {"partitions": [replica(table, partition(table))]})
        await asyncio.sleep(2)
        following.cancel()
        assert table.name in view.tables

    run(main())
