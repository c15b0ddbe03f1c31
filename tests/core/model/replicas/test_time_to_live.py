"""Only an ACTIVE replica with the agreed setting deletes expired items."""

import pytest

from stator_core.model.replicas.agreement import State
from stator_core.model.replicas.time_to_live import SETTING, may_expire
from stator_core.model.tables.table import TimeToLive
from support.global_tables.agreements import MUSIC, agreement_at, replica
from support.table_bodies import NOW

EXPIRING = MUSIC.changed(time_to_live=TimeToLive("ends", "ENABLED", NOW))


@pytest.mark.parametrize("agreed", ["ends", "other", None])
@pytest.mark.parametrize("state", list(State))
def test_a_replica_expires_items_only_by_the_agreed_setting(state, agreed):
    agreement = agreement_at("east", EXPIRING, east=state)
    agreement.put(SETTING, agreed, NOW)

    is_in_force = agreed == "ends" and state in (State.ACTIVE, State.GONE)
    assert may_expire(replica(agreement, EXPIRING)) == is_in_force
