"""Surveys the storage nodes, and carries out a recovery's plan once a person has confirmed it.

The coordinator keeps nothing. The nodes store the recovery before its first step, so whoever runs
the command again continues it.
"""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Iterable, Sequence
from typing import Any, Final

import orjson

from stator_core.engine.quorum_recovery import answers, record
from stator_core.engine.quorum_recovery.plan import Action, Outcome, Plan, Step, plan
from stator_core.engine.quorum_recovery.record import (
    MARGIN,
    DoubtfulItem,
    Recovery,
)
from stator_core.engine.quorum_recovery.selection import Selection, select
from stator_core.engine.quorum_recovery.survey import Survey
from stator_core.errors import ResourceInUseException, ServiceUnavailable
from stator_core.json_types import Json
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.quorum_recovery import steps
from stator_node.engine.system_partition.epochs import with_epoch
from stator_node.engine.transport.frame_format import Status

CONNECT_SECONDS: Final = 3.0  # A link's longest pause between two attempts.
LOOK_SECONDS: Final = 0.05
ANSWER_SECONDS: Final = 30.0
LIST_SECONDS: Final = 1.0
ROUNDS_MAX: Final = 20  # Three suffice, unless the cluster keeps changing.
AGAIN: Final = "Run the command again: it continues whatever has been begun."


class Coordinator:
    """Both operations raise DynamoDBError."""

    def __init__(self, view: ClusterView) -> None:
        self._view = view
        self._links = view.links
        self._recovering = asyncio.Lock()

    async def describe(self, *, accepts_empty: bool) -> Json:
        """Return the plan, and change nothing."""
        selection = await self._select()
        planned = await self._plan(selection.kept, None if accepts_empty else ())
        answer = await asyncio.to_thread(answers.of_plan, planned, selection.kept)
        return answer | {"Warnings": [*selection.warnings(planned), *answer["Warnings"]]}

    async def recover(
        self, plan_id: str, by: str, *, accepts_empty: bool, is_audited: bool
    ) -> Json:
        """Carry out the plan with this id, if it is still what `describe` would show."""
        async with self._recovering:
            selection = await self._select()
            first = await self._plan(selection.kept, None if accepts_empty else ())
            earlier = next((each for each in first.recoveries if each.plan_id == plan_id), None)
            if earlier is not None and earlier is not first.unfinished:
                return answers.of_result(earlier, first)  # Only its answer was lost.
            if obstacles := " ".join(answers.obstacles(first, selection.kept)):
                raise ResourceInUseException(f"Recovery is refused. {obstacles}")
            if plan_id != first.plan_id and not (earlier and first.is_within(earlier)):
                raise ResourceInUseException(
                    f"Recovery is refused, because {plan_id} is not the current plan. "
                    "Review the plan again, and confirm that."
                )
            now = self._links.clock.now()
            begun = first.unfinished or Recovery(plan_id, first.epoch + MARGIN, now, by, is_audited)
            return await self._carry_out(begun.extended(first.lost_nodes), first, selection)

    async def _carry_out(self, recovery: Recovery, first: Plan, selection: Selection) -> Json:
        nodes = [each.node_id for each in selection.kept]
        decided = {
            "given_up": [each.node_id for each in selection.given_up],
            "accepted": [each.node_id for each in selection.kept if each.rewound_to is not None],
        }
        emptied = {it.keyspace.identifier for it in first.losses if it.outcome is Outcome.EMPTIED}
        current = first
        for _ in range(ROUNDS_MAX):
            losses = [each for each in current.losses if each.serves_again]
            recovery = recovery.extended(
                losses=[each.of_table() for each in losses],
                doubtful_items=await self._doubtful_items(current, nodes),
                by_identifier=[(it.keyspace.identifier, it.of_table().since) for it in losses],
            )
            stage = {"has_new_groups": not current.steps}
            await self._ask_all(nodes, "store", recovery.to_json() | decided | stage)
            self._links.hello.excluded.add(each.node_id for each in recovery.lost_nodes)
            if not current.steps:
                # A blank that was not there at first may belong to a partition that is being made.
                await self._take(sorted(current.orphans & first.orphans, key=lambda it: it[1:4]))
                await self._ask_all(nodes, "store", recovery.to_json(), recovery.epoch)
                return answers.of_result(recovery, current)
            await self._take(current.steps)
            current = await self._plan(await self._survey(nodes), emptied)
            if current.lost_nodes:
                raise ServiceUnavailable(f"The recovery has learned of further nodes. {AGAIN}")
        raise ServiceUnavailable(f"The partitions keep changing. {AGAIN}")

    async def _doubtful_items(self, current: Plan, nodes: list[str]) -> list[DoubtfulItem]:
        """Return the locked items whose transactions have no surviving commit record."""
        if not current.steps or current.steps[0].action is Action.APPLY_LOG:
            return []
        identifiers = sorted({each.keyspace.identifier for each in current.losses})
        found = await self._ask_all(nodes, "transactions", identifiers)
        committed = {attempt for each in found for attempt in each["commits"]}
        locked = (DoubtfulItem(*lock) for each in found for lock in each["locks"])
        return [each for each in locked if each.transaction not in committed]

    async def _take(self, planned: Sequence[Step]) -> None:
        """Have the nodes work side by side. Nothing is discarded before its successor exists."""

        async def at(node_id: str, action: Action) -> None:
            for step in planned:
                if step.node_id == node_id and step.action is action:
                    await self._ask(node_id, "step", steps.to_json(step))

        for action in Action:
            nodes = sorted({each.node_id for each in planned if each.action is action})
            await asyncio.gather(*(at(node_id, action) for node_id in nodes))

    async def _plan(self, surveys: Sequence[Survey], emptied: Collection[int] | None) -> Plan:
        return await asyncio.to_thread(plan, surveys, set(self._links.hello.excluded), emptied)

    async def _select(self) -> Selection:
        surveys = await self._survey_all()
        return await asyncio.to_thread(select, surveys, set(self._links.hello.excluded))

    async def _survey_all(self) -> list[Survey]:
        """Survey every node that can be reached, also those that only other nodes know of."""
        view, links = self._view, self._links
        deadline = links.clock.monotonic() + CONNECT_SECONDS + links.grace_seconds
        surveys: dict[str, Survey] = {}
        while True:
            reached = sorted(filter(links.is_up, view.nodes.keys() - surveys.keys()))
            for survey in await self._survey(reached):
                surveys[survey.node_id] = survey
                view.meet(survey.members)
            is_late = not reached and links.clock.monotonic() >= deadline
            if is_late or (surveys and view.nodes.keys() <= surveys.keys()):
                break
            await asyncio.sleep(LOOK_SECONDS)
        found = [each for each in surveys.values() if each.node_id in view.nodes]
        if not any(each.epoch for each in found):
            raise ServiceUnavailable(
                "No storage node that knows of the control store answers. Start the surviving "
                "nodes. If there are none, restore the pool from the archive."
            )
        return found

    async def _survey(self, nodes: list[str]) -> list[Survey]:
        found = await self._ask_all(nodes, "survey", None)
        return [await asyncio.to_thread(Survey.from_json, each) for each in found]

    async def _ask_all(
        self, nodes: Iterable[str], question: str, argument: object, epoch: int = 0
    ) -> list[Any]:
        return await asyncio.gather(*(self._ask(it, question, argument, epoch) for it in nodes))

    async def _ask(self, node_id: str, question: str, argument: object, epoch: int = 0) -> Any:
        """With `epoch`, the node also refuses all supervisors up to that one from now on."""
        code, body = OperationCode.QUORUM_RECOVERY, orjson.dumps([question, argument])
        if epoch:
            code, body = OperationCode.WITH_EPOCH, with_epoch(epoch, code, body)
        answer = await self._links.request(node_id, 0, code, 0, body, ANSWER_SECONDS)
        if answer.status is Status.RESULT:
            return orjson.loads(answer.body)
        if epoch and answer.body:
            return None  # The next supervisor was quicker, and has brought a later epoch.
        reason = orjson.loads(answer.body or b"{}").get("reason", "it does not answer")
        raise ServiceUnavailable(f"Node {node_id} cannot go on: {reason}. {AGAIN}")


async def stored_recoveries(view: ClusterView) -> tuple[tuple[Recovery, ...], set[str]]:
    """Return the recoveries that the nodes have stored, and the nodes that have answered."""
    nodes, body = list(view.nodes), orjson.dumps(["recoveries", None])
    asked = OperationCode.QUORUM_RECOVERY, body, LIST_SECONDS
    found = await asyncio.gather(*(view.ask(node_id, *asked) for node_id in nodes))
    answered = {node_id for node_id, each in zip(nodes, found, strict=True) if each is not None}
    return record.merged(Recovery.from_json(it) for each in found for it in each or ()), answered


async def is_under_way(view: ClusterView) -> bool:
    """Return whether a recovery has begun, and no supervisor has taken over since its end.

    No fill may end then, because its progress may count items that a promoted survivor lacks.
    Nor may a deletion give up a survivor. A node that has just gone silent may alone know of it.
    """
    if not view.links.hello.excluded:
        return False
    expected = {each.node_id for each in view.fresh()}
    recoveries, answered = await stored_recoveries(view)
    is_known = bool(answered) and expected <= answered
    return not is_known or any(each.epoch >= view.epoch for each in recoveries)
