"""What the command does: it plans a recovery, seals its sources, and cancels or accepts it.

It keeps nothing and copies nothing, so it may be ended and run again at any time.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from dataclasses import replace
from typing import Final, NamedTuple

from stator_core.errors import ResourceInUseException, ServiceUnavailable, ValidationException
from stator_core.features.quorum_recovery import acceptance, answers, plan, recovery
from stator_core.features.quorum_recovery.answers import State
from stator_core.features.quorum_recovery.plan import Plan
from stator_core.features.quorum_recovery.recovery import Recovery, Seal, Wish
from stator_core.json_types import Json
from stator_core.model.tables.table import to_json
from stator_node import machine
from stator_node.features.quorum_recovery.reach import Pool, Reach

ARCHIVE_SECONDS: Final = 10.0
WISH_SECONDS: Final = 20.0
LOOK_SECONDS: Final = 0.5


class Consent(NamedTuple):
    """The losses that the person has agreed to, by --accept-empty and --accept-outdated."""

    empty: bool
    outdated: bool


class Coordinator:
    """Its operations raise DynamoDBError. The caller closes it."""

    def __init__(self, pool: Pool) -> None:
        self._reach = Reach(pool)

    def close(self) -> None:
        self._reach.close()

    async def seals(self) -> dict[str, tuple[Recovery, ...]]:
        """Return the recoveries that each node which answers has stored."""
        return {brief.node_id: brief.recoveries for brief in await self._reach.exchange()}

    async def describe(self, consent: Consent) -> Json:
        """Return the plan, and change nothing."""
        planned = await self._plan(consent)
        return await asyncio.to_thread(answers.of_plan, planned, await self._archived(planned))

    async def act(
        self, plan_id: str, wish: str | None, by: str, consent: Consent, *, is_audited: bool
    ) -> Json:
        """Confirm a plan, or carry out a `Wish`. Return the recovery's status."""
        if wish is None:
            return await self.confirm(plan_id, by, consent, is_audited=is_audited)
        if wish == Wish.CANCEL:
            return await self.cancel(plan_id)
        return await self.accept(plan_id, consent)

    async def confirm(self, plan_id: str, by: str, consent: Consent, *, is_audited: bool) -> Json:
        """Begin the plan with this id, if it is still the plan. Return the recovery's status."""
        briefs = await self._reach.exchange()
        if (status := answers.statuses(briefs).get(plan_id)) is None:
            confirmed = await self._confirmed(plan_id, by, consent, is_audited)
            status = answers.status(confirmed, State.COPYING)
            briefs = await self._reach.exchange()
        else:
            stored = recovery.furthest(each for brief in briefs for each in brief.recoveries)
            if plan_id not in stored or (confirmed := stored[plan_id]).seal is not Seal.SEALED:
                return status
        for brief in briefs:
            is_told = any(each.plan_id == plan_id for each in brief.recoveries)
            if brief.incarnation == confirmed.incarnation and not is_told:
                await self._reach.store(brief.node_id, confirmed)
        return status

    async def _confirmed(
        self, plan_id: str, by: str, consent: Consent, is_audited: bool
    ) -> Recovery:
        planned = await self._plan(consent)
        if obstacles := " ".join(answers.obstacles(planned)):
            raise ResourceInUseException(f"Recovery is refused. {obstacles}")
        if plan_id != planned.plan_id:
            raise ResourceInUseException(
                f"Recovery is refused, because {plan_id} is not the current plan. "
                "Review the plan again, and confirm that."
            )
        return planned.confirmed(machine.clock().now(), by, is_audited=is_audited)

    async def cancel(self, plan_id: str) -> Json:
        """Lift the seals, unless the result serves."""
        briefs = await self._reach.exchange()
        status = _status_of(plan_id, answers.statuses(briefs))
        stored = recovery.furthest(each for brief in briefs for each in brief.recoveries)
        confirmed = stored.get(plan_id)
        is_open = confirmed is not None and confirmed.seal in (Seal.SEALED, Seal.CANCELLED)
        if confirmed and is_open and status["State"] not in (State.RECOVERED, State.ACCEPTED):
            nodes = (
                brief.node_id for brief in briefs if brief.incarnation == confirmed.incarnation
            )
            cancelled = replace(confirmed, seal=Seal.CANCELLED)
            for node_id in confirmed.in_order(nodes):
                if (await self._reach.store(node_id, cancelled)).seal is not Seal.CANCELLED:
                    break  # The job was first, and only it knows whether its result serves.
            else:
                await self._reach.exchange(wishes={plan_id: Wish.CANCEL})
                return status | {"State": State.CANCELLED}
        return await self._wish(plan_id, Wish.CANCEL)

    async def accept(self, plan_id: str, consent: Consent) -> Json:
        """Let the sources go if the result serves, and with them those of earlier recoveries."""
        briefs = await self._reach.exchange()
        statuses, held = answers.statuses(briefs), acceptance.orphans_up_to(plan_id, briefs)
        status, orphans = _status_of(plan_id, statuses), [stored for _, stored in held]
        if orphans and (
            why := " ".join(
                acceptance.obstacles(plan_id, orphans, await self._plan(consent), statuses)
            )
        ):
            raise ResourceInUseException(f"Recovery {plan_id} is not accepted. {why}")
        if all(stored.plan_id != plan_id for stored in orphans):
            status = await self._wish(plan_id, Wish.ACCEPT)
        # At once, because a node's word may be enough for all its pool's nodes to be removed.
        await asyncio.gather(
            *(
                self._reach.store(node_id, replace(stored, seal=Seal.ACCEPTED), is_decided=True)
                for node_id, stored in held
            )
        )
        return status | {"State": State.ACCEPTED}

    async def _wish(self, plan_id: str, wish: Wish) -> Json:
        """Have the supervisor decide."""
        wanted, open_states = {
            Wish.CANCEL: (State.CANCELLED, (State.COPYING, State.FAILED)),
            Wish.ACCEPT: (State.ACCEPTED, (State.RECOVERED,)),
        }[wish]
        clock, wishes = machine.clock(), dict[str, Wish]()
        deadline = clock.monotonic() + WISH_SECONDS
        while clock.monotonic() < deadline:
            status = _status_of(
                plan_id, answers.statuses(await self._reach.exchange(wishes=wishes))
            )
            if status["State"] == wanted:
                return status
            if status["State"] not in open_states:
                raise ResourceInUseException(
                    f"Recovery {plan_id} cannot be {wanted.lower()}, because it is "
                    f"{status['State']}. Only one that does not serve yet can be cancelled, and "
                    "only one that is RECOVERED can be accepted."
                )
            await asyncio.sleep(LOOK_SECONDS if wishes else 0)
            wishes = {plan_id: wish}
        raise ServiceUnavailable(
            f"No supervisor has said that recovery {plan_id} is {wanted.lower()}. See that one "
            "leads, and run the command again."
        )

    async def _plan(self, consent: Consent) -> Plan:
        surveys = await self._reach.all_surveys()
        planned = await asyncio.to_thread(
            plan.plan, surveys, accepts_empty=consent.empty, accepts_outdated=consent.outdated
        )
        if planned is None:
            raise ServiceUnavailable(
                "No storage node that belongs to a pool answers. Start the surviving nodes. If "
                "there are none, restore the pool from the archive."
            )
        return planned

    async def _archived(self, planned: Plan) -> dict[str, float] | None:
        if not (
            tables := [to_json(each.table) for each in planned.tables if each.table.recovery_days]
        ):
            return {}
        with suppress(ServiceUnavailable):
            node_id = planned.surveys[0].node_id
            return dict(await self._reach.ask(node_id, "archived", tables, ARCHIVE_SECONDS))
        return None


def _status_of(plan_id: str, statuses: dict[str, Json]) -> Json:
    if plan_id not in statuses:
        raise ValidationException(
            f"No node that answers knows of recovery {plan_id}. `stator recover` lists them."
        )
    return statuses[plan_id]
