"""A survey on its way from a node."""

import orjson

from core.features.quorum_recovery.surveys import MUSIC, POOL, replica, surveys
from stator_core.features.quorum_recovery import survey
from stator_core.features.quorum_recovery.recovery import Recovery, Scope
from stator_core.features.quorum_recovery.survey import Condition


def test_a_survey_arrives_with_its_types():
    (sent,) = surveys(
        replica("a", condition=Condition.KEYLESS),
        described=(MUSIC,),
        tombstones={7: 2},
        recoveries=(Recovery("plan", Scope.TABLES, POOL, tables=(1,)),),
    )

    found = survey.from_json(orjson.loads(orjson.dumps(survey.to_json(sent))))

    for member in ("survivors", "described", "catalog", "tombstones", "recoveries", "zone"):
        assert getattr(found, member) == getattr(sent, member)
