"""Tells a pool's supervisor its period for deleted tables and its teams, and posts early purges.

These are no flags, so a change restarts no pod.
"""

from __future__ import annotations

import logging
from typing import Final

from stator_operator.kubernetes.event_reasons import EVENTS, Announcement
from stator_operator.kubernetes.events import EventPoster
from stator_operator.pools.leaders import Leaders
from stator_operator.pools.observe import PoolObservation
from stator_operator.pools.supervisor_client import SupervisorAway, SupervisorRefused
from stator_operator.resources.storage_pool import Pool

logger = logging.getLogger(__name__)

PURGED_EARLY: Final = "PurgedEarly"


async def sync_deleted_tables(
    pool: Pool, found: PoolObservation, supervisors: Leaders, poster: EventPoster
) -> bool:
    """Send the period and the teams, and post early purges.

    Return False if the supervisor has yet to be told.
    """
    facts, spec = found.facts, found.body["spec"]
    if facts is None or found.supervisor is None or facts["cluster_id"] != pool.cluster_id:
        return True
    said = facts["deleted_tables"]
    seconds, purges = spec.get("keepDeletedSeconds"), said["early_purges"]
    listed, home = spec.get("teams", ()), found.body["metadata"]["namespace"]
    teams = {each["tablePrefix"]: each["namespace"] for each in listed if each["namespace"] != home}
    lacks_teams = facts["teams"] != teams
    if not (purges or lacks_teams) and said["seconds"] == seconds:
        return True
    await poster.post(found.body, (_announcement(*each) for each in purges.items()))
    members: dict[str, object] = {"announced": list(purges)}
    if seconds is not None:
        members["seconds"] = seconds
    try:
        if lacks_teams:
            await supervisors.ask(found.supervisor, "PUT", "/v1/teams", teams)
        await supervisors.ask(found.supervisor, "PUT", "/v1/deleted-tables", members)
    except (SupervisorAway, SupervisorRefused) as error:
        logger.info("pool %s lacks its settings for deleted tables: %s", pool.name, error)
        return False
    return True


def _announcement(table_id: str, purge: dict[str, str]) -> Announcement:
    text = f"the deleted table {purge['table']} can no longer be undeleted: {purge['reason']}"
    return Announcement(EVENTS[PURGED_EARLY], PURGED_EARLY, text, table_id)
