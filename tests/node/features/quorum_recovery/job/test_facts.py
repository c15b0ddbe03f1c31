"""What a recovery's job has stored is read again."""

from stator_core.features.quorum_recovery.recovery import Scope, Seal
from stator_node.features.backups.jobs.jobs import Job
from stator_node.features.quorum_recovery.job.facts import recovery_of


def test_a_stored_recovery_is_read_with_its_types():
    stored = {"plan_id": "p", "scope": "TABLES", "incarnation": "i", "seal": "FINAL", "tables": [4]}

    found = recovery_of(Job("recovery", "p", {"recovery": stored}, 0))

    assert found.scope is Scope.TABLES and found.seal is Seal.FINAL and found.tables == (4,)
