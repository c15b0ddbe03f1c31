"""Writes an object's status if it has changed, and posts Events for the changes.

In: an object as it was read, and its status as it should be. Out: one write, or none. Called at the
end of a reconcile, and nowhere else, so a status never says what was not carried out.
"""

from __future__ import annotations

from dataclasses import dataclass

from stator_core.times import time_text
from stator_operator.kubernetes.api import KubernetesApi
from stator_operator.kubernetes.conditions import Condition, conditions_of, merged
from stator_operator.kubernetes.errors import Conflict, NotFound
from stator_operator.kubernetes.event_reasons import changes
from stator_operator.kubernetes.events import EventPoster
from stator_operator.kubernetes.kinds import Object, new_object
from stator_operator.kubernetes.kstatus import RECONCILING, STALLED, with_summary
from stator_operator.metrics import Metrics
from stator_operator.resources.name_checks import invalid_names

NAMES_VALID = "NamesValid"
_DERIVED = (NAMES_VALID, RECONCILING, STALLED)


@dataclass(frozen=True, slots=True)
class StatusWriter:
    """Writes statuses. The process has one."""

    api: KubernetesApi
    poster: EventPoster
    metrics: Metrics

    async def write(self, body: Object, status: Object) -> None:
        """Write an object's status, unless it is unchanged or the object is gone.

        Raises ApiError.
        """
        own = body["metadata"]
        given = [each for each in status["conditions"] if each["type"] not in _DERIVED]
        conditions = self._with_names(body, given)
        self.metrics.said(body["kind"], own["namespace"], own["name"], conditions)
        status = with_summary(body, {**status, "conditions": conditions}, self.poster.wall())
        before = body.get("status", {})
        if before == status:
            return
        said = changes(before.get("conditions", ()), conditions)
        await self.poster.post(body, said)
        metadata = {name: body["metadata"][name] for name in ("name", "namespace", "uid")}
        try:
            await self.api.apply_status(new_object(body["kind"], metadata, status=status))
        except NotFound, Conflict:
            return  # It has gone; another of its name has a reconcile of its own.

    def _with_names(self, body: Object, conditions: list[Object]) -> list[Object]:
        """Add the condition NamesValid to any object whose spec has an invalid name."""
        if not (invalid := invalid_names(body)):
            return conditions
        said = Condition(NAMES_VALID, False, "InvalidName", "; ".join(invalid))
        before = conditions_of(body)
        now = time_text(self.poster.wall())
        return [*conditions, *merged((said,), before, body["metadata"]["generation"], now)]
