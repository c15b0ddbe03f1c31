"""Asks a server how its tables are, and sends the requests that `changes.py` plans for them.

All tables are planned before the first request that changes anything, so a template that is refused
leaves the server as it was. A run that is interrupted leaves whole tables, and the next one goes on
from what it finds.
"""

from __future__ import annotations

import asyncio
import itertools
from collections.abc import Callable, Container, Coroutine, Iterable
from typing import Any, Final

from stator_core.errors import DynamoDBError, ServiceUnavailable
from stator_core.features.migration import definition
from stator_core.features.templates import changes, functions
from stator_core.features.templates.changes import Plan, Present
from stator_core.features.templates.template import WantedMapping, WantedTable
from stator_core.features.triggers import members
from stator_core.json_types import Json
from stator_core.located import FileRefused
from stator_core.services import LAMBDA
from stator_node.pending import side_by_side
from stator_node.roles.steps import OwnClient, told

TABLES_AT_ONCE: Final = 8
PAUSES: Final = (0.01, 0.02, 0.05, 0.1, 0.2, 0.5)  # seconds; the last one is repeated
PAUSES_BETWEEN_LINES: Final = 20
UNAVAILABLE_TRIES: Final = 120  # a minute, in which another Region or a supervisor may come up
_PASSING: Final = ("CREATING", "UPDATING", "DELETING")


class Applier:
    """Applies templates to a server. `say` takes a line for the user.

    Its methods raise FileRefused, also for a server's refusal.
    """

    def __init__(
        self, client: OwnClient, say: Callable[[str], None], *, prunes: bool = False
    ) -> None:
        self._client, self._say, self._prunes = client, say, prunes

    async def plans(
        self, tables: list[WantedTable], region: str, linked: Container[str] | None
    ) -> list[Plan]:
        """Plan each table's changes, without making any.

        `linked` are the Regions that the server reaches, or None for any.
        """

        async def plan(table: WantedTable) -> Plan:
            others = [each for each in table.regions if each != region]
            lacking = [each for each in others if linked is not None and each not in linked]
            if lacking and len(table.regions) > 1:
                why = "which the server's --regions does not name"
                self._say(f"{table.name}: no replica in {', '.join(lacking)}, {why}")
            if len(table.regions) < 2 or (lacking and table.is_strong):
                others = []
            replicas = [each for each in others if each not in lacking]
            made = changes.plan_of(table, await self._present(table), replicas, prunes=self._prunes)
            if made.kept:
                kept = ", ".join(made.kept)
                self._say(
                    f"{table.name}: keeps what the file lacks, unless you give --prune: {kept}"
                )
            return made

        return await _some_at_once(map(plan, tables))

    async def carry_out(self, plans: list[Plan]) -> None:
        """Send the plans' steps, and wait until each table is ACTIVE with indexes and replicas."""

        async def change(plan: Plan) -> None:
            for step, line in zip(plan.steps, plan.lines, strict=True):
                self._say(line)
                body = step.body
                if body.get("ResourceArn") == changes.LATEST_STREAM:
                    body = body | {"ResourceArn": await self._latest_stream(plan.wanted)}
                await self._call(plan.wanted, step.operation, body)
                await self._at_rest(plan.wanted, with_replicas="ReplicaUpdates" in step.body)

        await _some_at_once(map(change, plans))

    async def map_functions(self, mappings: list[WantedMapping]) -> None:
        """Create or update event source mappings. An existing one keeps its place in the stream."""
        for wanted in mappings:
            table = await self._call(wanted, "DescribeTable", {"TableName": wanted.table})
            ends = {"EventSourceArn": table["Table"]["LatestStreamArn"]}
            ends["FunctionName"] = wanted.function
            listed = await self._call(wanted, f"{LAMBDA}:ListEventSourceMappings", ends)
            if not (there := listed["EventSourceMappings"]):
                self._say(f"{wanted.table}: call {wanted.function} for its changes")
                await self._call(wanted, members.CREATE, wanted.members | ends)
                continue
            shown = functions.DEFAULTS | there[0]
            shown["Enabled"] = not there[0]["State"].startswith("Disabl")
            settings = {name: wanted.members[name] for name in functions.DEFAULTS}
            if changed := {name: it for name, it in settings.items() if it != shown[name]}:
                self._say(f"{wanted.table}: set {', '.join(changed)} for {wanted.function}")
                await self._call(wanted, members.UPDATE, changed | {"UUID": there[0]["UUID"]})

    async def _present(self, table: WantedTable) -> Present | None:
        if (described := await self._at_rest(table)) is None:
            return None
        desired, named = table.desired(), {"TableName": table.name}
        resource = {"ResourceArn": described["TableArn"]}
        page = await self._call(table, "ListTagsOfResource", resource)
        tags = page.get("Tags", [])
        while token := page.get("NextToken"):
            page = await self._call(table, "ListTagsOfResource", resource | {"NextToken": token})
            tags += page.get("Tags", [])
        expiry = (await self._call(table, "DescribeTimeToLive", named))["TimeToLiveDescription"]
        expires = expiry["TimeToLiveStatus"].startswith("ENABL")
        days, policy, stream_policy = 0, None, None
        if desired.recovery_days is not None:
            backups = await self._call(table, "DescribeContinuousBackups", named)
            recovery = backups["ContinuousBackupsDescription"]["PointInTimeRecoveryDescription"]
            days = recovery.get("RecoveryPeriodInDays", 0)
        if desired.policy is not None:
            policy = await self._policy(table, described["TableArn"])
        if table.stream_policy is not None and (stream := definition.stream_of(described)):
            stream_policy = await self._policy(table, stream)
        expires_by = expiry["AttributeName"] if expires else None
        return Present(described, tags, expires_by, days, policy, stream_policy)

    async def _policy(self, table: WantedTable, arn: str) -> str | None:
        resource = {"ResourceArn": arn}
        found = await self._call(table, "GetResourcePolicy", resource, "PolicyNotFoundException")
        return found.get("Policy")

    async def _latest_stream(self, table: WantedTable) -> str:
        answer = await self._call(table, "DescribeTable", {"TableName": table.name})
        if (arn := definition.stream_of(answer["Table"])) is None:
            raise FileRefused(table.place, f"table {table.name} has no stream to give a policy to")
        return arn

    async def _at_rest(self, table: WantedTable, *, with_replicas: bool = False) -> Json | None:
        """Wait until nothing is under way, and return the description, or None for no table."""
        named = {"TableName": table.name}
        for looks in itertools.count(1):
            answer = await self._call(table, "DescribeTable", named, "ResourceNotFoundException")
            described: Json | None = answer.get("Table")
            if described is None:
                break
            status, replicas = described["TableStatus"], described.get("Replicas", ())
            if status not in (*_PASSING, "ACTIVE"):
                raise FileRefused(table.place, f"table {table.name} is {status}")
            filled = [it["RegionName"] for it in replicas if it.get("ReplicaStatus") in _PASSING]
            if _is_active(described) and not (with_replicas and filled):
                break
            if looks % PAUSES_BETWEEN_LINES == 0:
                why = f"the table is {status}" if status != "ACTIVE" else "an index is not ACTIVE"
                why = f"the replica in {filled[0]} is not ACTIVE" if filled else why
                self._say(f"{table.name}: waiting, because {why}")
            await _pause(looks)
        return described

    async def _call(
        self, wanted: WantedTable | WantedMapping, operation: str, body: Json, absent: str = ""
    ) -> Json:
        """Call an operation, retrying a 503. The error named `absent` gives an empty answer."""
        tries = 0
        while True:
            try:
                return await self._client.call(operation, body)
            except DynamoDBError as error:
                if error.name() == absent:
                    return {}
                tries += 1
                if not isinstance(error, ServiceUnavailable) or tries == UNAVAILABLE_TRIES:
                    raise FileRefused(wanted.place, f"{operation}: {told(error)}") from None
                if tries % PAUSES_BETWEEN_LINES == 0:
                    self._say(f"{operation} is sent again: {told(error)}")
            await _pause(tries)


def _is_active(described: Json) -> bool:
    indexes = (*described.get("GlobalSecondaryIndexes", ()), *described.get("VectorIndexes", ()))
    return {described["TableStatus"], *(each["IndexStatus"] for each in indexes)} == {"ACTIVE"}


async def _pause(number: int) -> None:
    await asyncio.sleep(PAUSES[min(number, len(PAUSES)) - 1])


async def _some_at_once[T](works: Iterable[Coroutine[Any, Any, T]]) -> list[T]:
    results: list[T] = []
    works = iter(works)
    while some := list(itertools.islice(works, TABLES_AT_ONCE)):
        results += await side_by_side(some)
    return results
