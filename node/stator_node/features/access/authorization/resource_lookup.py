"""Looks up the ARNs, tags and policies that gateways need to authorize. Runs with the catalog.

    asked      {"Lookups": [[REGION, KIND, NAME]]}
    answered   {"Found": [[[ARN, TAGS, POLICY, KEYS, OWNER]], or why the Region is away, or null]}

Another Region is sent {"resources": [[KIND, NAME]]}.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Iterable, Mapping
from typing import Any, Final

import orjson

from stator_core.errors import DynamoDBError
from stator_core.features.access.authorization.lookups import Resource, peers_of
from stator_core.features.access.authorization.required import (
    EVERY,
    ONLY_ADMINISTRATORS,
    PEERS,
    TABLE,
    Lookup,
    policy_in_force,
)
from stator_core.json_types import Members
from stator_core.model.tables.status import is_of_rehearsal
from stator_core.model.tables.table import ResourcePolicy, Table
from stator_node.interfaces import AskRegion, Caller
from stator_node.pending import Pending, Tasks
from stator_node.roles.control import Finder

MESSAGE: Final = "resources"
ANSWER_SECONDS: Final = 3.0
# A rehearsal's table has all items of another, and none of the Denies that name that one.
_OF_REHEARSALS: Final = ResourcePolicy(ONLY_ADMINISTRATORS, "0")


def as_authorized(table: Table) -> Table:
    return table.changed(policies=(_OF_REHEARSALS,)) if is_of_rehearsal(table) else table


class ResourceLookup:
    """Answers gateways' lookups of resources.

    `finders` has a function for each kind but tables and their peers. `ask_region` is None
    without Regions.
    """

    def __init__(
        self,
        tables: Mapping[str, Table],
        region: str,
        finders: Mapping[str, Finder],
        ask_region: AskRegion | None,
    ) -> None:
        self._finders = finders  # Features that come later add theirs.
        self._ask_region = ask_region
        self._tables = tables
        self._region = region
        self._tasks = Tasks()

    def look_up(self, body: Members, _: Caller) -> Pending[bytes]:
        """Answer the operation `LOOK_UP`."""
        return self._tasks.start(self._look_up([Lookup(*each) for each in body["Lookups"]]))

    async def receive(self, _sender: str, asked: list[list[str]]) -> Members:
        """Answer a `MESSAGE` from another Region."""
        return {MESSAGE: [await self._find(kind, name) for kind, name in asked]}

    async def _look_up(self, lookups: list[Lookup]) -> bytes:
        by_region: dict[str, list[Lookup]] = {}
        for each in lookups:
            by_region.setdefault(each.region, []).append(each)
        found: dict[Lookup, Any] = {}
        answers = await asyncio.gather(*(self._ask(*each) for each in by_region.items()))
        for asked, answer in zip(by_region.values(), answers, strict=True):
            found |= zip(asked, answer, strict=True)
        return orjson.dumps({"Found": [found[each] for each in lookups]})

    async def _ask(self, region: str, lookups: list[Lookup]) -> list[Any]:
        asked = [[each.kind, each.name] for each in lookups]
        if region in ("", self._region):
            return [await self._find(*each) for each in asked]
        try:
            async with asyncio.timeout(ANSWER_SECONDS):
                answer = self._ask_region and await self._ask_region(region, {MESSAGE: asked})
        except TimeoutError:
            return [f"Region {region} does not answer in time"] * len(asked)
        except DynamoDBError as error:
            return [str(error)] * len(asked)
        return (answer or {}).get(MESSAGE) or [None] * len(asked)

    async def _find(self, kind: str, name: str) -> list[tuple[Any, ...]] | None:
        own: dict[str, Finder] = {TABLE: self._tables_named, PEERS: self._peers_of}
        find = own.get(kind) or self._finders.get(kind)
        if find is None:
            return None
        found = find(name)
        return [tuple(each) for each in (await found if isinstance(found, Awaitable) else found)]

    def _tables_named(self, name: str) -> Iterable[Resource]:
        for table in map(as_authorized, self._named(name)):
            yield Resource(table.arn, table.tags, policy_in_force(table, None), owner=table.owner)

    def _peers_of(self, name: str) -> Iterable[Resource]:
        return peers_of(self._named(name))

    def _named(self, name: str) -> list[Table]:
        names = self._tables if name == EVERY else {name} & self._tables.keys()
        return [self._tables[each] for each in names]
