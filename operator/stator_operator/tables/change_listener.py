"""Long-polls a pool's supervisor for its clients' requests to change tables.

In: the change requests of a pool's supervisor. Out: calls of `change_handler.py`, one after the
other. Run by `each_pool.py`. Invariant: what is asked is received again until it was taken up or
its client has given up.
"""

from __future__ import annotations

from dataclasses import dataclass

from stator_operator.pools.leaders import LeaderChanged
from stator_operator.tables.change_handler import ChangeHandler, RequestingPool
from stator_operator.tables.change_plan import change_request_of

WAIT_SECONDS = 20
ANSWER_SECONDS_MAX = WAIT_SECONDS + 10.0
AWAY_SECONDS = 1.0


@dataclass(frozen=True, slots=True)
class ChangeListener:
    """Listens for the taker."""

    taker: ChangeHandler

    async def once(self, namespace: str, pool: str) -> float:
        """Wait for asks and take them up. The seconds until it is to be done again.

        Raises ApiError, SupervisorAway and SupervisorRefused.
        """
        taker = self.taker
        supervisor = await taker.observer.observer.supervisor(namespace, pool)
        if supervisor is None:
            return AWAY_SECONDS
        path = f"/v1/asks?wait={WAIT_SECONDS}"
        try:
            said = await taker.supervisors.ask(supervisor, "GET", path, seconds=ANSWER_SECONDS_MAX)
        except LeaderChanged:
            return 0.0
        for members in said["asks"]:
            await taker.take_up(
                RequestingPool(namespace, pool, supervisor), change_request_of(members)
            )
        return 0.0
