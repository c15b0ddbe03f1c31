"""The authorizer before an in-process router: fast paths, caches, conditions and Regions."""

from __future__ import annotations

import asyncio
from copy import deepcopy
from dataclasses import replace
from random import Random
from types import SimpleNamespace
from typing import Any

import orjson
import pytest

from fuzz import seeds
from fuzz.mutation import mutate
from fuzz.world import ACCOUNT, CALLER, REGION, InMemoryServer, run
from stator_core.errors import (
    AccessDeniedException,
    DynamoDBError,
    ServiceUnavailable,
    ValidationException,
)
from stator_core.features.access.accounts.account import Account
from stator_core.features.access.authorization.leading_keys import OF_ONE_TABLE
from stator_core.features.access.authorization.operations import OF_THE_ACCOUNT
from stator_core.model.tables.replication import Peer, Replication
from stator_core.model.tables.table import ResourcePolicy
from stator_node.engine.routing.remote_tables import RemoteTables
from stator_node.engine.tables.catalog import Catalog
from stator_node.features.access.accounts.account_cache import AccountCache
from stator_node.features.access.authorization import authorizer
from stator_node.features.access.authorization.definitions import GatewayParts, Place
from stator_node.features.access.authorization.resource_lookup import ResourceLookup
from stator_node.features.global_tables.links.forwarding import Forwarding
from stator_node.interfaces import Origin
from stator_node.memory import ManualClock, MemoryItemStore
from stator_node.pending import as_pending
from stator_node.processes.features import Features
from support import table_bodies, virtual_time
from support.access.access_policies import WATCHFUL, allow, deny, document, only_keys, user
from support.access.readers import READERS

MUSIC = table_bodies.active(table_bodies.create_body()).changed(arn=seeds.ARN)


class Served:
    operations = frozenset({"GetItem"})

    def execute(self, operation: str, body: Any, caller: Any) -> bytes:
        return b"{}"


class Front:
    """An authorizer, and behind it something that serves whatever gets there."""

    def __init__(self, executor: Any = None, catalog: Catalog | None = None, **table: Any) -> None:
        self.catalog, self.clock = catalog or Catalog(MemoryItemStore()), ManualClock()
        if catalog is None:
            self.catalog.save(MUSIC.changed(**table))
        self.directory = AccountCache(self.clock)
        self.directory.take(Account(ACCOUNT))
        place = Place(ACCOUNT, REGION)
        if isinstance(executor, Forwarding):
            place = Place(ACCOUNT, executor.region, executor.others)
        self.parts = GatewayParts(self.catalog, self.directory, place, self.clock, lambda: READERS)
        self.guard = authorizer.Authorizer(executor or Served(), self.parts)
        if isinstance(executor, Forwarding):
            executor.arrive = self.guard.execute

    def ask(self, who: Any, operation: str, body: Any, **caller: Any) -> Any:
        return self.guard.execute(operation, body, replace(CALLER, principal=who, **caller))

    def get(self, who: Any, key: str = "p", **caller: Any) -> Any:
        return self.ask(who, "GetItem", {"TableName": "Music", "Key": {"pk": {"S": key}}}, **caller)

    def refuses(self, who: Any, key: str = "p", **caller: Any) -> bool:
        try:
            self.get(who, key, **caller)
        except AccessDeniedException:
            return True
        return False


def of_table(*statements: Any) -> tuple[ResourcePolicy]:
    return (ResourcePolicy(document(*statements), "1"),)


def test_every_operation_that_is_served_has_its_needs() -> None:
    nothing: Any = SimpleNamespace(operations=dict)
    served = {
        *RemoteTables(nothing, nothing, nothing).operations(Features().names()),
        *seeds.BODIES,
    }

    assert served - READERS.keys() - OF_THE_ACCOUNT == set()


def test_an_operation_without_needs_is_for_administrators() -> None:
    front = Front(policies=of_table(deny(Principal="*")))

    assert front.ask(None, "StatorNew", {}) == b"{}"
    with pytest.raises(AccessDeniedException, match="only administrators"):
        front.ask(user(ACCOUNT, allow()), "StatorNew", {})


@pytest.mark.parametrize(
    "operation, member",
    [("BatchExecuteStatement", "Statements"), ("ExecuteTransaction", "TransactStatements")],
)
def test_a_denial_does_not_say_that_a_resent_statement_was_not_done(operation, member) -> None:
    body = {member: [{"Statement": "DELETE FROM Music WHERE pk = 'p'"}]}

    with pytest.raises(AccessDeniedException):
        Front().ask(user(ACCOUNT), operation, body, invocation="x", is_resent=True)


def test_every_seed_is_served_under_a_policy_and_refused_without() -> None:
    watched, nobody = user(ACCOUNT, *orjson.loads(WATCHFUL)["Statement"]), user(ACCOUNT)

    async def play() -> None:
        world = InMemoryServer()
        front = Front(catalog=world.catalog)
        for operation, bodies in seeds.BODIES.items():
            for body in bodies:
                assert front.ask(watched, operation, deepcopy(body)) == b"{}"
                try:
                    answer = front.ask(nobody, operation, deepcopy(body))
                except DynamoDBError as error:
                    assert "not authorized" in str(error.body())  # noqa: PT017
                else:
                    assert operation == "DescribeEndpoints" or b"AccessDenied" in answer
        await world.close()

    run(play())


@pytest.mark.parametrize(
    "condition, allowed, refused",
    [
        ({"IpAddress": {"aws:SourceIp": "10.0.0.0/8"}}, Origin("10.1.1.1"), Origin("11.1.1.1")),
        ({"Bool": {"aws:SecureTransport": "true"}}, Origin(is_secure=True), Origin()),
        ({"StringLike": {"aws:UserAgent": "cli*"}}, Origin(user_agent="cli/2"), Origin()),
    ],
)
def test_a_kept_decision_asks_the_connection_and_the_key_each_time(
    condition: Any, allowed: Origin, refused: Origin
) -> None:
    front, ann = Front(), user(ACCOUNT, allow(Condition=condition | only_keys("p")))

    assert not front.refuses(ann, origin=allowed)
    assert front.refuses(ann, origin=refused)
    assert front.refuses(ann, "q", origin=allowed)


@pytest.mark.long
def test_fast_paths_let_through_what_full_evaluation_would_and_spare_it() -> None:
    names = ["pk", "sk", "a", "c"]
    conditions = [
        only_keys("p"),
        {"ForAllValues:StringEquals": {"dynamodb:Attributes": names}},
        {"ForAllValues:StringNotEquals": {"dynamodb:Attributes": "c"}},
        {"ForAnyValue:StringEquals": {"dynamodb:LeadingKeys": "p", "dynamodb:Attributes": "a"}},
        {"StringEqualsIfExists": {"dynamodb:Select": "SPECIFIC_ATTRIBUTES"}} | only_keys("p"),
        {"StringEquals": {"dynamodb:ReturnValues": ["NONE", "UPDATED_NEW"]}},
        {"StringEquals": {"dynamodb:ReturnConsumedCapacity": "NONE"}},
    ]
    users = [user(ACCOUNT, allow(Condition=each)) for each in conditions]
    users += [user(ACCOUNT, allow(resource=seeds.ARN + each)) for each in ("", "/index/global")]
    asked = [(operation, body) for operation in OF_ONE_TABLE for body in seeds.BODIES[operation]]
    asked += [(operation, body | {"IndexName": "global"}) for operation, body in asked]

    async def play() -> None:
        world, random, spared = InMemoryServer(), Random(1), set()
        front = Front(catalog=world.catalog)
        receive, front.guard._full_evaluation().execute = (
            front.guard._full_evaluation().execute,
            lambda *_: None,
        )
        for operation, seed in asked * 12:
            body = mutate(deepcopy(seed), random) if random.random() < 0.8 else seed
            for number, who in enumerate(users if type(body) is dict else ()):
                try:
                    if front.ask(who, operation, deepcopy(body)):
                        receive(operation, deepcopy(body), replace(CALLER, principal=who))
                        spared.add(number)
                except AccessDeniedException:
                    pytest.fail(f"a lane of user {number} let through {operation} {body}")
                except DynamoDBError:
                    pass  # Nothing is executed.
        await world.close()
        assert spared == set(range(len(users)))

    run(play())


@pytest.mark.parametrize("key", ["aws:CurrentTime", "aws:EpochTime"])
def test_a_kept_decision_ends_with_its_time(key: str) -> None:
    front = Front()
    until = {"DateLessThan": {key: str(int(front.clock.now()) + 10)}}
    ann = user(ACCOUNT, allow(Condition=until))

    assert not front.refuses(ann)
    front.clock.advance(11)
    assert front.refuses(ann)


def test_a_signature_for_another_region_does_not_move_the_table() -> None:
    elsewhere = {"StringEquals": {"aws:RequestedRegion": "far"}}
    by_arn = allow(resource=seeds.ARN.replace(REGION, "far"))

    assert Front().refuses(user(ACCOUNT, allow(Condition=elsewhere), by_arn), region="far")


def test_a_change_of_the_table_holds_at_once() -> None:
    front = Front(tags=(("team", "red"),))
    ann = user(ACCOUNT, allow(Condition={"StringEquals": {"aws:ResourceTag/team": "red"}}))
    assert not front.refuses(ann)

    front.catalog.save(MUSIC.changed(tags=(("team", "blue"),)))
    assert front.refuses(ann)

    front.catalog.save(MUSIC.changed(policies=of_table(allow(Principal={"AWS": ann.arn}))))
    assert not front.refuses(ann)
    assert front.refuses(user(ACCOUNT, name="bob"))


def test_what_is_kept_is_bounded_and_goes_with_the_account() -> None:
    front, ann = Front(), user(ACCOUNT, allow())
    front.guard = authorizer.Authorizer(Served(), replace(front.parts, kept_max=3))
    for _ in range(5):
        front.get(replace(ann))
    kept = front.guard
    assert (
        len(kept._fast_paths.entries) == len(kept._full_evaluation()._evaluator.plans.entries) == 3
    )

    front.directory.take(Account(ACCOUNT, "next"))
    assert not kept._fast_paths.entries
    assert not kept._full_evaluation()._evaluator.plans.entries


@pytest.mark.parametrize("text", [document(deny(Principal="*")), '{"of": "a later release"}'])
def test_a_tables_deny_binds_an_administrator_who_can_still_delete_it(text: str) -> None:
    front, asked = Front(policies=(ResourcePolicy(text, "1"),)), {"ResourceArn": MUSIC.arn}

    assert front.refuses(None)
    assert front.ask(None, "DeleteResourcePolicy", asked) == b"{}"
    with pytest.raises(AccessDeniedException):
        front.ask(user(ACCOUNT, allow()), "DeleteResourcePolicy", asked)


def test_an_administrator_keeps_a_table_of_an_earlier_account() -> None:
    arn = MUSIC.arn.replace(ACCOUNT, "9" * 12)

    assert not Front(arn=arn, policies=of_table(deny("dynamodb:Scan", Principal="*"))).refuses(None)


def test_a_policy_names_those_who_exist_and_shuts_its_writer_out_only_if_confirmed() -> None:
    front = Front()

    def put(statement: Any, **members: Any) -> None:
        asked = {"ResourceArn": MUSIC.arn, "Policy": document(statement), **members}
        front.ask(None, "PutResourcePolicy", asked)

    with pytest.raises(ValidationException, match="Invalid principal in policy document"):
        put(allow(Principal={"AWS": user(ACCOUNT).arn}))
    with pytest.raises(AccessDeniedException, match="will not allow you to update"):
        put(deny(Principal="*"))
    put(deny(Principal="*"), ConfirmRemoveSelfResourceAccess=True)


def test_what_tells_of_every_table_does_not_pass_the_deny_of_one() -> None:
    ann = user(ACCOUNT, allow(), deny(resource=MUSIC.arn))

    with pytest.raises(AccessDeniedException, match="table/Music with an explicit deny"):
        Front().ask(ann, "StatorListHotKeys", {})


def test_the_copy_that_a_rehearsal_makes_is_for_administrators() -> None:
    name = f"stator-rehearsal-{MUSIC.table_id}"
    front = Front(name=name)

    assert front.ask(None, "Scan", {"TableName": name}) == b"{}"
    with pytest.raises(AccessDeniedException):
        front.ask(user(ACCOUNT, allow()), "Scan", {"TableName": name})


def two_regions(near: dict[str, Any], far: dict[str, Any]) -> Front:
    endpoints = {REGION: "a:1", "far": "b:1"}
    nothing: Any = None
    there = Forwarding(Served(), "far", ACCOUNT, endpoints, nothing)
    Front(there, arn=MUSIC.arn.replace(REGION, "far"), **far)
    calls: Any = SimpleNamespace(call=lambda _r, _e, _c, request: there.serve(REGION, request))
    return Front(Forwarding(Served(), REGION, ACCOUNT, endpoints, calls), **near)


def test_another_regions_table_is_evaluated_by_the_callers_policies_here_and_its_own_there() -> (
    None
):
    replica = {"replication": Replication(REGION, (Peer("far", "b:1", "id"),))}
    own_keys = user(ACCOUNT, allow(Condition=only_keys("p")))
    not_ann = {"policies": of_table(deny(Principal={"AWS": own_keys.arn}))}

    async def play() -> None:
        front = two_regions(replica | not_ann, {})
        assert await front.get(own_keys, region="far") == b"{}"
        assert front.refuses(own_keys, "q", region="far")
        assert front.refuses(user(ACCOUNT, allow(resource=MUSIC.arn)), region="far")
        # A table that only has the same name may have another partition key.
        assert two_regions({}, {}).refuses(own_keys, region="far")

        front = two_regions(replica, not_ann)
        assert await front.get(None, region="far") == b"{}"
        with pytest.raises(AccessDeniedException, match=r"ann .* in a resource-based policy"):
            await as_pending(front.get(own_keys, region="far"))

    run(play())


def unconfirmed_front(supervisor: Any, **table: Any) -> Front:
    """It knows Music from one replica. `supervisor` is the table on record; None: it is away."""

    def look_up(body: Any, caller: Any) -> Any:
        if supervisor is None:
            raise ServiceUnavailable("away")
        return ResourceLookup({supervisor.name: supervisor}, REGION, {}, None).look_up(body, caller)

    front = Front(**table)
    front.catalog.unconfirmed = frozenset({"Music"})
    parts = replace(front.parts, look_up=look_up, may_lag=True)
    front.guard = authorizer.Authorizer(Served(), parts)
    return front


def outcome_of_get(front: Front, who: Any, a_second_later: Any = lambda: None) -> str:
    async def get() -> str:
        asyncio.get_running_loop().call_later(1.0, a_second_later)
        try:
            await as_pending(front.get(who))
        except DynamoDBError as error:
            return error.name()
        return "served"

    return virtual_time.run(get())


def test_a_policy_that_only_a_minority_has_reported_is_not_relied_on() -> None:
    """The replica may also have missed the table's first policy, which binds administrators."""
    loose = {"policies": of_table(allow(Principal="*"))}

    assert outcome_of_get(unconfirmed_front(None), user(ACCOUNT, allow())) == "ServiceUnavailable"
    assert outcome_of_get(unconfirmed_front(None, **loose), None) == "ServiceUnavailable"
    assert outcome_of_get(unconfirmed_front(None), None) == "ServiceUnavailable"


def test_the_policy_of_a_table_that_only_the_supervisor_knows_holds() -> None:
    arn = MUSIC.arn.replace("Music", "Back").replace(REGION, "sa-east-1")
    policies = of_table(deny(resource=arn, Principal="*"))
    front = unconfirmed_front(MUSIC.changed(name="Back", arn=arn, policies=policies))

    async def ask(operation: str, **body: Any) -> bytes:
        return await as_pending(front.ask(user(ACCOUNT, allow()), operation, body))

    assert virtual_time.run(ask("DescribeTable", TableName="Missing")) == b"{}"
    with pytest.raises(AccessDeniedException):
        virtual_time.run(ask("DescribeTable", TableName="Back"))
    with pytest.raises(ServiceUnavailable):
        virtual_time.run(
            ask("GetResourcePolicy", ResourceArn=f"{arn}/stream/2026-01-01T00:00:00.000")
        )


@pytest.mark.parametrize(
    "policies, outcome",
    [((), "served"), (of_table(deny(Principal="*")), "AccessDeniedException")],
)
def test_a_request_waits_until_the_doubt_has_ended(policies: Any, outcome: str) -> None:
    front = unconfirmed_front(None)

    def confirm() -> None:
        front.catalog.save(MUSIC.changed(policies=policies))
        front.catalog.unconfirmed = frozenset()

    assert outcome_of_get(front, None, confirm) == outcome


def test_dead_letters_that_only_the_supervisor_knows_are_not_copied_yet() -> None:
    name = "Gone.dead-letters"
    front = unconfirmed_front(MUSIC.changed(name=name, arn=MUSIC.arn.replace("Music", name)))

    async def back_up() -> bytes:
        body = {"TableName": name, "BackupName": "mine"}
        return await as_pending(front.ask(user(ACCOUNT, allow()), "CreateBackup", body))

    with pytest.raises(ServiceUnavailable):
        virtual_time.run(back_up())
