"""A request that no lane lets through: read in full, judged need by need, refused in AWS's words.

What is signed for another Region is judged here by the caller's own policies, and there by the
table's (`borders/callers.py`), so each policy is asked once.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import lru_cache, partial
from typing import Any, Final

import orjson

from stator_core.errors import AccessDeniedException, DynamoDBError
from stator_core.permissions import judge, statements
from stator_core.permissions.glances import OF_BATCHES, OF_ONE_TABLE
from stator_core.permissions.needs import Body, Ground, Need
from stator_core.permissions.operations import OF_THE_ACCOUNT, READERS, needs_in_account
from stator_core.permissions.shapes import Shapes
from stator_core.policies.context import Context
from stator_core.policies.principal import Principal, administrator
from stator_core.requests.members.return_values import NONE
from stator_core.requests.tables.resource_policies import CONFIRM
from stator_core.requests.transactions.actions import cancelled, reason_of
from stator_core.tables.arn import region_in_arns, table_arn
from stator_core.tables.table import ResourcePolicy, Table
from stator_node.access import explaining
from stator_node.access.guard import POLICY_MEMBERS, QUESTIONS, KnownTables, Place
from stator_node.access.lanes import Lane, lane_of
from stator_node.accounts.directory import Directory
from stator_node.backups.rehearsals import SCRATCH
from stator_node.doors import Caller, Clock, TurnedAway
from stator_node.gateway.origins import connection_keys
from stator_node.operations.items import Answer
from stator_node.pending import as_pending, then

GROUNDS_MAX: Final = 8  # Each keeps the plans of statements, and a client may sign for any Region.
# A rehearsal's table has all items of another, and none of the Denies that name that one.
_OF_REHEARSALS: Final = ResourcePolicy(
    '{"Statement":{"Effect":"Deny","Action":"*","Principal":"*","Resource":"*",'
    '"Condition":{"StringNotEquals":{"aws:PrincipalType":"Account"}}}}',
    "0",
)
Refusals = dict[int, tuple[Need, AccessDeniedException]]  # by the number of the statement


class Hearing:
    def __init__(
        self,
        execute: Callable[[str, Body, Caller], Answer],
        known: KnownTables,
        directory: Directory,
        place: Place,
        clock: Clock,
        turned_away: TurnedAway,
        plans_max: int,
    ) -> None:
        self._execute = execute
        self._known = known
        self._directory = directory
        self._place = place
        self._clock = clock
        self._turned_away = turned_away
        self._judge = judge.Judge(plans_max)
        self._shapes = Shapes()
        self._administrator = administrator(place.account)
        self._ground = lru_cache(GROUNDS_MAX)(self._new_ground)
        directory.watch(self._judge.plans.clear)

    def lane(self, who: Principal | None, operation: str, table: Table, index: str | None) -> Lane:
        """Raises KeyError for an index that is not there, or that the operation ignores."""
        read = table if index is None else table.index(index)
        if read is None or (index is not None and operation not in ("Query", "Scan")):
            raise KeyError(index)
        ground, schema = self._ground(self._place.region), read.key_schema
        need = ground.on_table(operation, table.name, index=index)
        plan = self._judge.plan_of(who or self._administrator, need)
        shared = partial(self._shapes.keys_of, operation, ground, (table.key_names, schema.names))
        if operation in OF_BATCHES:
            return lane_of(plan, table, schema, OF_BATCHES[operation], None, self._clock)
        return lane_of(plan, table, schema, OF_ONE_TABLE[operation], shared, self._clock)

    def execute(self, operation: str, body: Body, caller: Caller) -> Answer:
        """Raises AccessDeniedException, and what the operation's parser raises."""
        if operation in QUESTIONS:
            parts = self._directory.account(), self._ground(self._place.region), self._judge
            return explaining.answer(operation, body, caller, *parts, self._clock.now())
        try:
            refused = self._refusals(operation, body, caller)
        except DynamoDBError as error:
            self._turned_away(operation, body, error)
            raise
        if refused:
            return self._partly(operation, body, caller, refused)
        return self._execute(operation, body, caller)

    def _refusals(self, operation: str, body: Body, caller: Caller) -> Refusals:
        """Of a batch's statements. Raises DynamoDBError where the whole request is refused."""
        others, principal = self._place.others, caller.principal or self._administrator
        is_own = others is not None and (caller.region not in others or operation in OF_THE_ACCOUNT)
        ground = self._ground(self._place.region if is_own else caller.region)
        if caller.principal is None and (ground.is_remote or operation not in READERS):
            return {}
        needs, now = self._needs(operation, body, caller, principal, ground), self._clock.now()
        refused: Refusals = {}
        settings: dict[str, Context] = {}
        for need in needs:
            region = need.region or ground.region  # A client can sign for any Region.
            if region not in settings:
                settings[region] = connection_keys(caller, now, region)
            error = self._judge.refusal(
                principal, need, settings[region], is_remote=ground.is_remote
            )
            if error is not None and operation not in (statements.BATCH, statements.TRANSACTION):
                raise error
            if error is not None:
                refused.setdefault(need.member, (need, error))
        if refused and operation == statements.TRANSACTION:
            numbers = range(len(body["TransactStatements"]))
            raise cancelled([reason_of(refused[n][1]) if n in refused else None for n in numbers])
        document = body.get(POLICY_MEMBERS[operation]) if operation in POLICY_MEMBERS else None
        if document is not None and not ground.is_remote:
            judge.check_principals(document, self._directory.account())
            if operation == "PutResourcePolicy" and not body.get(CONFIRM):
                judge.check_not_shut_out(principal, needs[0], document, settings[region])
        return refused

    def _needs(
        self, operation: str, body: Body, caller: Caller, principal: Principal, ground: Ground
    ) -> list[Need]:
        if operation in READERS:
            return READERS[operation](body, ground)
        if operation in OF_THE_ACCOUNT:
            return needs_in_account(operation, body, self._directory.account(), caller.access_key)
        raise AccessDeniedException(
            f"User: {principal.arn} is not authorized to perform: {operation} on resource: * "
            "because only administrators may"
        )

    def _partly(self, operation: str, body: Body, caller: Caller, refused: Refusals) -> Answer:
        """The other statements of the batch run."""
        rest = [each for number, each in enumerate(body["Statements"]) if number not in refused]
        if not rest:
            is_counted = (body.get("ReturnConsumedCapacity") or NONE) != NONE
            none = b'{"Responses":[],"ConsumedCapacity":[]}' if is_counted else b'{"Responses":[]}'
            return _with_refusals(refused, none)
        answer = self._execute(operation, {**body, "Statements": rest}, caller)
        return then(as_pending(answer), partial(_with_refusals, refused))

    def _new_ground(self, region: str) -> Ground:
        place, names = self._place, lambda: self._known.tables
        if place.others is not None and region in place.others:
            return Ground(
                partial(self._replica, region), tuple, place.account, region, region, True
            )
        return Ground(self._table, names, place.account, region_in_arns(region), place.region)

    def _table(self, name: str) -> Table | None:
        table = self._known.tables.get(name)
        if table is None:
            self._known.check_informed()
        elif name == SCRATCH + table.table_id:
            return table.changed(policies=(_OF_REHEARSALS,))
        return table

    def _replica(self, region: str, name: str) -> Table | None:
        """Another Region's table has the keys of this one's only if they are one global table."""
        table = self._known.tables.get(name)
        if table is None or table.replication is None:
            return None
        if all(peer.region != region for peer in table.replication.peers):
            return None
        arn = table_arn(region, self._place.account, name)
        return table.changed(arn=arn, tags=(), policies=())


def _with_refusals(refused: Refusals, answer: bytes) -> bytes:
    told: dict[str, Any] = orjson.loads(answer)
    for number, (need, error) in sorted(refused.items()):
        name = need.resource.split("/")[1]
        told["Responses"].insert(number, {"Error": reason_of(error), "TableName": name})
    return orjson.dumps(told)
