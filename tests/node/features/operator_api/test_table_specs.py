"""Tables are reconciled with their objects' specs, on one node in virtual time."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

import pytest

from stator_core.features.operator_api.specs.desired_table import body_of
from stator_core.features.operator_api.specs.holder import Claim, Holder, Origin, TableSpec
from stator_core.model.replicas.marks import LOST_COPY, marked
from stator_core.model.tables.owner import POOL
from stator_core.model.tables.replication import Mark
from stator_node.features.operator_api.change_requests import ChangeRequests
from stator_node.features.operator_api.http_messages import Refused
from stator_node.features.operator_api.table_specs import TableSpecs
from support.backups.archived_pool import ArchivedPool, in_virtual_time
from support.engine.scripted_links import LoopClock
from support.one_node import CALLER, Node, table_body
from support.table_bodies import attributes, create_body, index, keys, ranged_body
from support.virtual_time import run

TAGS = [{"Key": "team", "Value": "records"}]
PATIENCE_SECONDS = 120.0


def claimed(revision):
    return Claim(POOL, "music", revision, "digest", "", Origin.CONFIRMED)


class Kept:
    """A node, and what objects want of it."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self.held: set[str] = set()
        asks = ChangeRequests(node.life)
        asks.is_open = self.held.__contains__
        self.tables = TableSpecs(node.store, node.catalog, node.life, LoopClock(), CALLER, asks)
        self._running = asyncio.ensure_future(self.tables.run())

    def want(
        self, generation: int = 1, uid: str = "u1", replaces: str | None = None, **body: Any
    ) -> None:
        wish = TableSpec(uid, generation, create_body(**body))
        self.tables.put(wish.body["TableName"], wish, replaces, claimed(generation))

    def refusal(self, *given: Any, **more: Any) -> tuple[int, str, str]:
        with pytest.raises(Refused) as caught:
            self.want(*given, **more)
        return caught.value.status, caught.value.reason, caught.value.message

    async def settle(self, name: str = "Music") -> None:
        async with asyncio.timeout(PATIENCE_SECONDS):
            while True:
                if self.tables.progress(name).settled:
                    return
                await asyncio.sleep(0.1)

    def delete(self, uid: str = "u1", asked_at: float = 10) -> None:
        self.tables.delete("Music", uid, asked_at, is_final=False)

    def stop(self) -> None:
        self._running.cancel()

    @property
    def body(self) -> dict[str, Any]:
        return body_of(self.node.catalog.tables["Music"])


def story(tell: Callable[[Kept], Awaitable[None]]) -> None:
    async def telling() -> None:
        kept = Kept(Node())
        try:
            await tell(kept)
        finally:
            kept.stop()

    run(telling())


def test_a_spec_becomes_a_table_and_the_next_spec_changes_it() -> None:
    async def tell(kept: Kept) -> None:
        kept.want()
        assert not kept.tables.progress("Music").settled
        await kept.settle()
        assert kept.body == create_body()

        body = ranged_body(
            KeySchema=keys("pk"),
            AttributeDefinitions=attributes(a="S", pk="S"),
            GlobalSecondaryIndexes=[index("by-a", "a")],
            StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"},
            TimeToLiveSpecification={"AttributeName": "ends", "Enabled": True},
            Tags=TAGS,
        )
        kept.want(2, **body)
        await kept.settle()
        assert kept.body == body

        kept.want(3)
        await kept.settle()
        assert kept.body == create_body()

    story(tell)


def test_a_spec_is_not_dropped_with_the_process() -> None:
    async def telling() -> None:
        kept = Kept(Node())
        kept.want()
        await kept.settle()
        kept.want(2, Tags=TAGS, DeletionProtectionEnabled=True)
        kept.stop()

        again = Kept(Node(await kept.node.crash()))
        assert again.tables.object_of("Music") == kept.tables.object_of("Music")
        await again.settle()
        assert again.body == create_body(Tags=TAGS, DeletionProtectionEnabled=True)
        again.stop()

    run(telling())


def test_a_spec_on_record_that_is_not_taken_any_more_is_told_and_nothing_is_done() -> None:
    async def telling() -> None:
        node = Node()
        await node.create(create_body())
        (first := Kept(node)).stop()
        invalid = TableSpec("u1", 1, create_body(BillingMode="FREE"))
        first.tables.holders.save_with("Music", Holder(uid="u1"), invalid)

        kept = Kept(node)
        await asyncio.sleep(10)
        progress = kept.tables.progress("Music")
        assert progress.refused is not None
        assert "Value 'FREE' at 'billingMode'" in progress.refused[1]
        assert kept.body == create_body()
        kept.want(2, Tags=TAGS)
        await kept.settle()
        assert kept.body == create_body(Tags=TAGS)
        kept.stop()

    run(telling())


def test_an_older_spec_is_passed_over() -> None:
    async def tell(kept: Kept) -> None:
        kept.want(5, Tags=TAGS)
        kept.want(4)
        await kept.settle()
        assert kept.body == create_body(Tags=TAGS)

    story(tell)


def test_a_table_that_was_there_is_adopted_where_nothing_contradicts() -> None:
    async def tell(kept: Kept) -> None:
        table = await kept.node.create(create_body())
        kept.want(Tags=TAGS)
        await kept.settle()
        assert kept.node.catalog.tables["Music"].table_id == table.table_id
        assert kept.body == create_body(Tags=TAGS)

        status, reason, message = kept.refusal(2, AttributeDefinitions=attributes(pk="N"))
        assert (status, reason) == (409, "Contradicts")
        assert message == "table Music: the key of a table cannot be changed: it is pk (S, HASH)"

    story(tell)


def test_a_table_has_one_object_until_that_is_named_as_gone() -> None:
    async def tell(kept: Kept) -> None:
        kept.want(7)
        await kept.settle()
        refused = kept.refusal(1, "u2")
        assert refused == (409, "NameInUse", "table Music belongs to the object with the uid u1")
        kept.want(1, "u2", "u1", Tags=TAGS)
        await kept.settle()
        assert kept.body == create_body(Tags=TAGS)
        assert kept.refusal(8, "u1")[1] == "NameInUse"

    story(tell)


def test_a_spec_that_cannot_be_is_refused_in_dynamodbs_messages() -> None:
    async def tell(kept: Kept) -> None:
        status, reason, message = kept.refusal(BillingMode="FREE")
        assert (status, reason) == (422, "InvalidTable")
        assert "Value 'FREE' at 'billingMode' failed to satisfy constraint" in message
        with pytest.raises(Refused, match="the path says Films, TableName says Music"):
            kept.tables.put("Films", TableSpec("u1", 1, create_body()), None, claimed(1))
        assert kept.tables.names() == []

    story(tell)


def test_a_table_goes_with_its_items_and_its_spec_is_forgotten() -> None:
    async def tell(kept: Kept) -> None:
        kept.want()
        await kept.settle()
        kept.delete()
        kept.tables.look()
        assert kept.refusal(2)[1] == "Deleting"
        assert kept.refusal(1, "u2", "u1")[1] == "Deleting"
        await kept.settle()
        assert kept.node.catalog.tables == {}
        assert kept.tables.names() == []
        kept.delete()  # Again, as after a crash of the operator.
        kept.want(1, "u2")
        await kept.settle()
        assert kept.body == create_body()

    story(tell)


def test_only_its_object_takes_a_table_away() -> None:
    async def tell(kept: Kept) -> None:
        kept.want()
        with pytest.raises(Refused, match="belongs to the object with the uid u1"):
            kept.delete("u2")

    story(tell)


@pytest.mark.parametrize("by", ["object", "client"])
def test_a_deletion_ends_only_the_protection_that_its_object_had_set(by) -> None:
    async def tell(kept: Kept) -> None:
        kept.want(**{"DeletionProtectionEnabled": True} if by == "object" else {})
        await kept.settle()
        catalog = kept.node.catalog
        catalog.save(catalog.tables["Music"].changed(deletion_protection=True))

        kept.delete()
        await kept.settle()

        assert ("Music" in catalog.tables) == (by == "client")

    story(tell)


@pytest.mark.parametrize("asked_at, stays", [(4, True), (6, False)])
def test_a_deletion_that_is_older_than_the_loss_of_a_copy_is_never_carried_out(asked_at, stays):
    async def tell(kept: Kept) -> None:
        kept.want()
        await kept.settle()
        catalog = kept.node.catalog
        catalog.save(marked(table := catalog.tables["Music"], LOST_COPY, Mark("west", 5)))

        kept.delete(asked_at=asked_at)
        await kept.settle()
        assert ("Music" in catalog.tables) == stays
        if stays:
            catalog.save(table)
            kept.delete(asked_at=asked_at)
            await asyncio.sleep(30)
            assert catalog.tables["Music"].status == "ACTIVE"

    story(tell)


def test_only_an_edit_changes_a_table_and_neither_a_restart_nor_another_edit() -> None:
    stream = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}}

    async def telling() -> None:
        kept = Kept(Node())
        kept.want()
        await kept.settle()
        kept.node.life.carry_out("UpdateTable", {"TableName": "Music", **stream}, CALLER)
        kept.stop()

        again = Kept(Node(await kept.node.crash()))
        again.node.life.resume()
        await again.settle()
        again.want(2, Tags=TAGS)
        await again.settle()
        assert again.body == again.tables.mirror("Music") == create_body(Tags=TAGS, **stream)
        again.stop()

    run(telling())


def test_no_step_is_taken_while_a_clients_request_is_under_way() -> None:
    async def tell(kept: Kept) -> None:
        kept.held.add("Music")
        kept.want()
        await asyncio.sleep(10)
        assert kept.node.catalog.tables == {}
        assert kept.tables.progress("Music").waiting == "a client's request is under way"
        kept.held.clear()
        await kept.settle()
        assert kept.body == create_body()

    story(tell)


def test_a_control_store_that_refuses_is_waited_for() -> None:
    async def tell(kept: Kept) -> None:
        kept.want()
        kept.node.store.fail_with = "no space left"
        await asyncio.sleep(1)
        assert kept.tables.progress("Music").waiting == "no space left"
        kept.node.store.fail_with = None
        await kept.settle()
        assert kept.body == create_body()

    story(tell)


def test_a_deletion_that_could_not_begin_does_not_stay_armed() -> None:
    async def tell(kept: Kept) -> None:
        kept.want()
        kept.tables.look()
        with pytest.raises(Refused, match="in use") as caught:
            kept.delete()
        await asyncio.sleep(60)

        assert caught.value.reason == "Postponed"
        assert kept.node.catalog.tables["Music"].status == "ACTIVE"
        assert not kept.tables.object_of("Music").deleting

    story(tell)


def test_revisions_order_the_specs_whatever_their_generations() -> None:
    async def tell(kept: Kept) -> None:
        for revision, generation in ((1, 7), (3, 2), (2, 8)):
            claim = Claim(POOL, "music", revision, "digest", "", Origin.EDITED)
            kept.tables.put("Music", TableSpec("u1", generation, create_body()), None, claim)
        assert kept.tables.object_of("Music").generation == 2

    story(tell)


@in_virtual_time
async def test_a_spec_waits_while_a_pool_s_restore_has_brought_its_table_but_no_holder():
    pool = await (await ArchivedPool().make("Music")).lose()
    await pool.ask(ClientToken="one")
    free, kept = pool.hold_slices(), Kept(pool.process)
    await pool.until(lambda: pool.tables)

    assert kept.refusal(**table_body())[1] == "Postponed"
    free.set()
    await pool.restore_all()
    kept.want(**table_body())
    assert kept.tables.holders.get("Music").uid == "u1"
    kept.stop()
