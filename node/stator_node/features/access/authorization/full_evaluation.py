"""Full evaluation: parses a request, checks each required permission, and refuses as AWS does.

What is signed for another Region is evaluated here by the caller's own policies, and there by the
table's (`links/callers.py`). What else a request touches is looked up first (`resource_lookup.py`).
So are the policy and tags of a table that the gateway knows only from a minority of its replicas,
or not yet at all.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import lru_cache, partial
from typing import Any, Final

import orjson

from stator_core.errors import AccessDeniedException, DynamoDBError, ServiceUnavailable
from stator_core.features.access.accounts import former_names, simulations
from stator_core.features.access.accounts.account import Account
from stator_core.features.access.authorization import (
    copies,
    evaluator,
    explain_access,
    one_region,
    requester,
    statements,
    triggers,
)
from stator_core.features.access.authorization.leading_keys import OF_BATCHES, OF_ONE_TABLE
from stator_core.features.access.authorization.lookups import Found, completed, found_of
from stator_core.features.access.authorization.operations import (
    OF_THE_ACCOUNT,
    permissions_in_account,
)
from stator_core.features.access.authorization.required import (
    OF_TRIGGERS,
    TABLE,
    WITH_POLICIES,
    Lookup,
    Permission,
    TableLookup,
)
from stator_core.features.access.authorization.shapes import Shapes
from stator_core.features.triggers import dead_letters
from stator_core.features.triggers.outcomes import WITHOUT_ANSWER
from stator_core.json_types import Body
from stator_core.model.policies.context import Context
from stator_core.model.policies.principal import (
    TABLE_PREFIX_TAG,
    TEAM_TAG,
    Principal,
    administrator,
)
from stator_core.model.tables.arn import region_in_arns, table_arn
from stator_core.model.tables.owner import FILTERED_OPERATIONS, FOR_TEAM, POOL
from stator_core.model.tables.table import Table
from stator_core.requests.members.return_values import NONE
from stator_core.requests.references import resolver
from stator_core.requests.references.members import may_have_arn
from stator_core.requests.tables.resource_policies import CONFIRM
from stator_core.requests.transactions.actions import cancelled, reason_of
from stator_core.services import IAM, MONITORING
from stator_node.api.origins import connection_keys
from stator_node.engine.operations.items import Answer
from stator_node.engine.operations.request_tables import tables_of
from stator_node.features.access.authorization.definitions import (
    EXPLAIN_OPERATIONS,
    POLICY_MEMBERS,
    GatewayParts,
)
from stator_node.features.access.authorization.fast_path import FastPath, fast_path_of
from stator_node.features.access.authorization.own_listings import LISTINGS
from stator_node.features.access.authorization.resource_lookup import as_authorized
from stator_node.features.global_tables.links.callers import is_stand_in
from stator_node.interfaces import TABLE_APPEARED, Caller
from stator_node.pending import Tasks, answer_to, as_pending, then

# Each keeps the plans of statements, and a client may sign for any Region.
TABLE_LOOKUPS_MAX: Final = 8
_IN_NO_REGION: Final = (f"{MONITORING}:", f"{IAM}:")
_LIST_TRIGGERS: Final = "StatorListTriggers"
UNCONFIRMED: Final = (
    "This gateway cannot tell who has access to table {}: it has heard neither a leader nor a "
    "majority of the table's replicas."
)
CONFIRM_SECONDS: Final = 3.0  # A request waits so long for an election that would end the doubt.
CONFIRM_LOOK_SECONDS: Final = 0.05
Refusals = dict[int, tuple[Permission, AccessDeniedException]]  # by the number of the statement


class FullEvaluation:
    def __init__(self, execute: Callable[[str, Body, Caller], Answer], parts: GatewayParts) -> None:
        self._execute = execute
        self._known = parts.known
        self._directory = parts.directory
        self._place = parts.place
        self._clock = parts.clock
        self._readers = parts.readers()
        self._turned_away = parts.turned_away
        self._look_up = parts.look_up
        self._may_lag = parts.may_lag
        self._tasks = Tasks()
        self._evaluator = evaluator.Evaluator(parts.kept_max, parts.guard)
        self._shapes = Shapes()
        self._administrator = administrator(parts.place.account)
        self._table_lookup = lru_cache(TABLE_LOOKUPS_MAX)(self._new_table_lookup)
        parts.directory.watch(self._evaluator.plans.clear)

    def fast_path(
        self, who: Principal | None, operation: str, table: Table, index: str | None
    ) -> FastPath:
        """Build the fast path for one principal, operation and table.

        Raises KeyError for a table in doubt, for dead letters, and for an index that is missing or
        ignored.
        """
        if table.name in self._known.unconfirmed or table.name.endswith(dead_letters.SUFFIX):
            raise KeyError(table.name)
        read = table if index is None else table.index(index)
        if read is None or (index is not None and operation not in ("Query", "Scan")):
            raise KeyError(index)
        table_lookup, schema = self._own_table_lookup(), read.key_schema
        need = table_lookup.on_table(operation, table.name, index=index)
        plan = self._evaluator.plan_of(who or self._administrator, need)
        shared = partial(
            self._shapes.keys_of, operation, table_lookup, (table.key_names, schema.names)
        )
        if operation in OF_BATCHES:
            return fast_path_of(plan, table, schema, OF_BATCHES[operation], None, self._clock)
        return fast_path_of(plan, table, schema, OF_ONE_TABLE[operation], shared, self._clock)

    def execute(self, operation: str, body: Body, caller: Caller) -> Answer:
        """Authorize and execute a request. Raises AccessDeniedException, or its parser's error."""
        if operation in EXPLAIN_OPERATIONS:
            return orjson.dumps(self._explained(operation, body, caller))
        if may_have_arn(operation, body):
            self.check_account(operation, body, caller)
        with self._counting(operation, body, caller):
            table_lookup = self._table_lookup_of(operation, caller)
            if caller.principal is None and (
                table_lookup.is_remote or operation not in self._readers
            ):
                needs = []
            else:
                needs = self._permissions(operation, body, caller, table_lookup)
                needs += copies.on_sources(needs, table_lookup)
        if operation in LISTINGS and caller.principal and TABLE_PREFIX_TAG in caller.principal.tags:
            return self._own_listing(operation, body, caller, table_lookup, needs)
        # Only a table or a stream has a policy that can bind an administrator.
        asked = dict.fromkeys(it.lookup for it in needs)
        lookups = [it for it in asked if it and (caller.principal or it.kind in WITH_POLICIES)]
        in_doubt = self._in_doubt(needs, table_lookup)
        if in_doubt or lookups or self._unheard(operation, body, caller, needs):
            return self._tasks.start(
                self._after(in_doubt, lookups, operation, body, caller, table_lookup, needs)
            )
        return self._authorized(operation, body, caller, table_lookup, needs)

    def check_account(self, operation: str, body: Body, caller: Caller) -> None:
        """Raise AccessDeniedException if the request names another account's table.

        Each of several Regions has an account of its own, and checks it in `own_region.py`.
        """
        place = self._place
        if place.others is None:
            with self._counting(operation, body, caller):
                region = region_in_arns(caller.region)
                resolver.check_account(self._table, place.account, region, operation, body)

    def _own_listing(
        self, operation: str, body: Body, caller: Caller, of: TableLookup, needs: list[Permission]
    ) -> Answer:
        assert caller.principal is not None
        prefix, listing = caller.principal.tags[TABLE_PREFIX_TAG], LISTINGS[operation]

        is_of_team = TEAM_TAG in caller.principal.tags

        def check(name: str, owner: str | None) -> None:
            narrowed = [
                replace(
                    need,
                    resource=need.resource.replace(":table/*", f":table/{name}"),
                    found_owner=owner,
                )
                for need in needs
            ]
            self._refusals(operation, body, caller, of, narrowed)

        def is_shown(entry: Any) -> bool:
            with suppress(AccessDeniedException):
                if (name := listing.table_of(entry)).startswith(prefix) or is_of_team:
                    check(name, listing.permission_on(entry, of).owner or POOL)
                    return True
            return False

        async def ask(request: Body) -> bytes:
            return await answer_to(self._execute(operation, request, caller))

        with self._counting(operation, body, caller):
            check(f"{prefix}*", needs[0].owner)
            listing.parse(body)
        return self._tasks.start(listing.page(body, ask, is_shown))

    def _explained(self, operation: str, body: Body, caller: Caller) -> Body:
        """Answer StatorExplainAccess or IAM's simulator from this gateway's current state."""
        account, table_lookup = self._directory.account(), self._own_table_lookup()
        setting = connection_keys(caller, self._clock.now(), table_lookup.region)
        is_simulation = operation in simulations.OPERATIONS
        if is_simulation:
            needs = [Permission(operation, simulations.resource_of(operation, body))]
        else:
            needs = explain_access.permissions_of(body, account)
        who = caller.principal
        for need in needs:
            if who and (error := self._evaluator.refusal(who, need, setting)):
                raise error
        if is_simulation:
            return simulations.simulate(operation, body, account)
        return explain_access.answer(body, account, table_lookup, self._readers, setting)

    def _in_doubt(self, needs: list[Permission], of: TableLookup) -> list[str]:
        """Return the tables of which this gateway may have missed a policy or a tag."""
        unconfirmed = self._known.unconfirmed
        if not unconfirmed or of.is_remote:
            return []
        return sorted(unconfirmed & {need.table.name for need in needs if need.table is not None})

    def _unheard(
        self, operation: str, body: Body, caller: Caller, needs: list[Permission]
    ) -> list[str]:
        """Return the tables that a user's request may reach, though this gateway lacks them.

        The supervisor has a new or undeleted table before any partition reports it.
        """
        if not self._may_lag or caller.principal is None:
            return []
        names = {it.missing_table: None for it in needs if it.missing_table and it.is_known}
        return [*names] if names and not tables_of(operation, body) else []

    async def _look_for(self, name: str, needs: list[Permission], caller: Caller) -> bool:
        """Give the needs of an unheard table its ARN, policy and tags. Raises DynamoDBError.

        Return False if the supervisor has no such table.
        """
        (found,) = await self._found([Lookup("", TABLE, name)], caller)
        for table in found if isinstance(found, list) else ():
            for need in (each for each in needs if each.missing_table == name):
                part = need.resource.partition(f":table/{name}")[2]
                # A lookup lacks the policies of streams, and the source of dead letters.
                if part.startswith("/stream/") or name.endswith(dead_letters.SUFFIX):
                    raise ServiceUnavailable(UNCONFIRMED.format(name))
                need.resource, need.tags, need.policy = table.arn + part, table.tags, table.policy
                need.found_owner = table.owner or POOL
        return found != []

    async def _after(
        self,
        in_doubt: list[str],
        lookups: list[Lookup],
        operation: str,
        body: Body,
        caller: Caller,
        table_lookup: TableLookup,
        needs: list[Permission],
    ) -> bytes:
        if in_doubt:
            if await self._are_confirmed_soon(in_doubt):
                return await answer_to(self.execute(operation, body, caller))
            unconfirmed = ServiceUnavailable(UNCONFIRMED.format(in_doubt[0]))
            self._turned_away(operation, body, unconfirmed, caller)
            raise unconfirmed
        with self._counting(operation, body, caller):
            unheard = self._unheard(operation, body, caller, needs)
            absent = [name for name in unheard if not await self._look_for(name, needs, caller)]
            needs = await self._completed(needs, lookups, caller, table_lookup)
        judged = replace(caller, absent_tables=tuple(absent)) if absent else caller
        try:
            return await answer_to(self._authorized(operation, body, judged, table_lookup, needs))
        except ServiceUnavailable as error:
            if error.message != TABLE_APPEARED:
                raise
        return await answer_to(self.execute(operation, body, caller))

    async def _completed(
        self, needs: list[Permission], lookups: list[Lookup], caller: Caller, of: TableLookup
    ) -> list[Permission]:
        found = dict(zip(lookups, await self._found(lookups, caller), strict=True))
        needs = list(completed(needs, found, self._place.account, self._place.region))
        of_triggers = (it for it in needs if it.lookup and it.lookup.kind in OF_TRIGGERS)
        return needs + copies.on_sources(of_triggers, of)  # Only now is their table known.

    async def _triggers_for(self, body: Body, caller: Caller, of: TableLookup) -> bytes:
        """List triggers. A function's error may quote an item, so it takes the right to read it."""
        answer = orjson.loads(await answer_to(self._execute(_LIST_TRIGGERS, body, caller)))

        async def is_allowed(needs: list[Permission]) -> bool:
            lookups = [*{it.lookup for it in needs if it.lookup}]
            needs = await self._completed(needs, lookups, caller, of)
            try:
                self._refusals(_LIST_TRIGGERS, body, caller, of, needs)
            except AccessDeniedException:
                return False
            return True

        if caller.principal and TEAM_TAG in caller.principal.tags:  # A namesake may be another's.
            answer["Triggers"] = [
                trigger
                for trigger in answer["Triggers"]
                if await is_allowed([triggers.on_its_table(_LIST_TRIGGERS, trigger["UUID"], of)])
            ]
        for each in (it for it in answer["Triggers"] if "LastError" in it):
            if not await is_allowed(triggers.on_records(each["UUID"], of)):
                each["LastError"] = WITHOUT_ANSWER
        return orjson.dumps(answer)

    async def _are_confirmed_soon(self, names: list[str]) -> bool:
        """Wait until the catalog or the replicas have ended the doubt, as they do after a start."""
        deadline = asyncio.get_running_loop().time() + CONFIRM_SECONDS
        while not self._known.unconfirmed.isdisjoint(names):
            if asyncio.get_running_loop().time() >= deadline:
                return False
            await asyncio.sleep(CONFIRM_LOOK_SECONDS)
        return True

    async def _found(self, lookups: list[Lookup], caller: Caller) -> list[Found]:
        if self._look_up is None or not lookups:
            return [None] * len(lookups)
        answer = await answer_to(self._look_up({"Lookups": [*map(list, lookups)]}, caller))
        return [*map(found_of, orjson.loads(answer)["Found"])]

    def _authorized(
        self,
        operation: str,
        body: Body,
        caller: Caller,
        table_lookup: TableLookup,
        needs: list[Permission],
    ) -> Answer:
        with self._counting(operation, body, caller):
            refused = self._refusals(operation, body, caller, table_lookup, needs) if needs else {}
        if refused:
            return self._partly(operation, body, caller, refused)
        who = caller.principal
        if operation == _LIST_TRIGGERS and who is not None:
            return self._tasks.start(self._triggers_for(body, caller, table_lookup))
        account = self._directory.newest
        if (
            operation == "GetResourcePolicy"
            and account
            and account.former_names
            and not table_lookup.is_remote
        ):
            answer = as_pending(self._execute(operation, body, caller))
            return then(answer, partial(_with_present_names, account))
        if operation in FILTERED_OPERATIONS and who is not None and TEAM_TAG in who.tags:
            body = {**body, FOR_TEAM: who.tags[TEAM_TAG]}
        if operation in requester.OPERATIONS and who is not None and not is_stand_in(who):
            setting = connection_keys(caller, self._clock.now(), table_lookup.region)
            body = requester.with_requester(body, who, setting)
        return self._execute(operation, body, caller)

    @contextmanager
    def _counting(self, operation: str, body: Body, caller: Caller) -> Iterator[None]:
        try:
            yield
        except DynamoDBError as error:
            self._turned_away(operation, body, error, caller)
            raise

    def _refusals(
        self,
        operation: str,
        body: Body,
        caller: Caller,
        table_lookup: TableLookup,
        needs: list[Permission],
    ) -> Refusals:
        """Return a batch's refused statements. Raises DynamoDBError if all of it is refused."""
        principal, now = caller.principal or self._administrator, self._clock.now()
        refused: Refusals = {}
        is_by_statement = operation in (statements.BATCH, statements.TRANSACTION)
        settings: dict[str, Context] = {}
        for need in needs:
            region = need.requested_region or need.region or table_lookup.region
            if region not in settings:
                settings[region] = connection_keys(caller, now, region)
            error = self._evaluator.refusal(principal, need, settings[region])
            # A statement's own error says that it was not done, which no resent call may hear.
            if error is not None and (caller.is_resent or not is_by_statement):
                raise error
            if error is not None:
                refused.setdefault(need.member, (need, error))
        if refused and operation == statements.TRANSACTION:
            numbers = range(len(body["TransactStatements"]))
            raise cancelled([reason_of(refused[n][1]) if n in refused else None for n in numbers])
        document = body.get(POLICY_MEMBERS[operation]) if operation in POLICY_MEMBERS else None
        if document is not None and not table_lookup.is_remote:
            evaluator.check_principals(document, self._directory.account())
            evaluator.check_effective(document, needs[-1].resource, self._place.account)
            if self._place.checks_keys or self._place.is_strict:
                table, label = needs[0].table, needs[0].resource.partition("/stream/")[2] or None
                evaluator.check_not_public(document, table.policy_text(label) if table else None)
            if operation == "PutResourcePolicy" and not body.get(CONFIRM):
                evaluator.check_not_shut_out(
                    principal, needs[0], document, settings[needs[0].region]
                )
        return refused

    def _permissions(
        self, operation: str, body: Body, caller: Caller, table_lookup: TableLookup
    ) -> list[Permission]:
        principal = caller.principal or self._administrator
        if operation in self._readers:
            needs = self._readers[operation](body, table_lookup)
            if self._are_regions_one(operation) and any(it.table is None for it in needs):
                for region in one_region.denied_in(principal):
                    there = self._readers[operation](body, replace(table_lookup, region=region))
                    needs += one_region.renamed(needs, there, table_lookup.region)
            return needs
        if operation in OF_THE_ACCOUNT:
            return permissions_in_account(
                operation, body, self._directory.account(), caller.access_key
            )
        raise AccessDeniedException(
            f"User: {principal.arn} is not authorized to perform: {operation} on resource: * "
            "because only administrators may"
        )

    def _partly(self, operation: str, body: Body, caller: Caller, refused: Refusals) -> Answer:
        """Run the allowed statements of a batch, and put the refusals into its answer."""
        rest = [each for number, each in enumerate(body["Statements"]) if number not in refused]
        if not rest:
            is_counted = (body.get("ReturnConsumedCapacity") or NONE) != NONE
            none = b'{"Responses":[],"ConsumedCapacity":[]}' if is_counted else b'{"Responses":[]}'
            return _with_refusals(refused, none)
        answer = self._execute(operation, {**body, "Statements": rest}, caller)
        return then(as_pending(answer), partial(_with_refusals, refused))

    def _are_regions_one(self, operation: str) -> bool:
        """Return whether all Regions count as one for this operation.

        `--strict` keeps apart only what belongs to a table, and not for Stator's own operations.
        """
        place = self._place
        is_apart = place.is_strict and not operation.startswith(("Stator", *_IN_NO_REGION))
        return place.others is None and not is_apart

    def _table_lookup_of(self, operation: str, caller: Caller) -> TableLookup:
        place = self._place
        if place.others is not None:
            is_remote = caller.region in place.others and operation not in OF_THE_ACCOUNT
            region = signed = caller.region if is_remote else place.region
        else:
            region = signed = region_in_arns(caller.region)
            if self._are_regions_one(operation):
                principal = caller.principal or self._administrator
                region = one_region.evaluated_in(principal, place.region, signed)
        return self._table_lookup(region, signed)

    def _own_table_lookup(self) -> TableLookup:
        return self._table_lookup(self._place.region, self._place.region)

    def _new_table_lookup(self, region: str, signed: str) -> TableLookup:
        place = self._place
        where = place.account, region, signed
        found = self._table, lambda: self._known.tables
        own = TableLookup(*found, *where, place.others is not None, is_strict=place.is_strict)
        if place.others is None or region not in place.others:
            return replace(own, deleted=self._once_deleted)
        return replace(own, find=partial(self._replica, region), names=tuple, is_remote=True)

    def _once_deleted(self) -> Iterator[Table]:
        yield from self._known.deleted.values()
        yield from (each for each in self._known.tables.values() if each.undeletion)

    def _table(self, name: str) -> Table | None:
        table = self._known.tables.get(name)
        if table is None:
            self._known.check_catalog()
        return table and as_authorized(table)

    def _replica(self, region: str, name: str) -> Table | None:
        """Return the table as `region` has it, or None if it is no replica of the table here.

        Only then are its keys known to be the same.
        """
        table = self._known.tables.get(name)
        if table is None or table.replication is None:
            return None
        if all(peer.region != region for peer in table.replication.peers):
            return None
        arn, own = table_arn(region, self._place.account, name), table.replication
        peers = (replace(it, region=own.region) if it.region == region else it for it in own.peers)
        seen_there = replace(own, region=region, peers=tuple(peers))
        return table.changed(arn=arn, tags=(), policies=(), replication=seen_there)


def _with_present_names(account: Account, answer: bytes) -> bytes:
    got = orjson.loads(answer)
    policy = former_names.shown(account, got["Policy"], got["RevisionId"])
    return orjson.dumps(got | {"Policy": policy})


def _with_refusals(refused: Refusals, answer: bytes) -> bytes:
    response: dict[str, Any] = orjson.loads(answer)
    for number, (need, error) in sorted(refused.items()):
        name = need.resource.split("/")[1]
        response["Responses"].insert(number, {"Error": reason_of(error), "TableName": name})
    return orjson.dumps(response)
