"""Changes replicas on a server that was started without its Regions, and so has no controller.

The controller later makes each table match its agreement. So a changed setting is recorded there,
or it would be undone. A replica cannot deliver its writes from here, so it is not deleted.
"""

from __future__ import annotations

from dataclasses import replace

from stator_core.errors import ValidationException
from stator_core.model.replicas import settings
from stator_core.model.replicas.agreement import Agreement, State
from stator_node.engine.tables.lifecycle import Change
from stator_node.features.global_tables.membership.context import described
from stator_node.interfaces import Caller, Clock, ScalingCaller


def amended(clock: Clock, change: Change, caller: Caller) -> Change:
    """Adapt a change to a global table, as an `Amendment`. Raises ValidationException."""
    before, after, now = change.before, change.after, clock.now()
    if before is None or (agreement := Agreement.of(before)) is None:
        return change
    if after.status == "DELETING":
        if agreement.me.state is State.DELETING:  # Its strong table has ended.
            return change
        raise ValidationException(
            f"Table {before.name} is a replica of a global table, and may have writes that the "
            f"other Regions lack. Start this server as Region {agreement.me.region}, with its "
            "Regions, and delete the table then. If the others are lost, give them up first."
        )
    both = settings.settings_of(before), settings.settings_of(after)
    settings.note(agreement, *both, now, scaled=isinstance(caller, ScalingCaller))
    return replace(change, after=described(after, agreement, {}, now))
