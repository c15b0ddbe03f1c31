"""Which refusals end a Backup."""

import pytest

from samples.sample_backups import body_of
from stator_operator.backups.backup_plan import blocked
from stator_operator.backups.outcome import Blocked


@pytest.mark.parametrize(
    "error, type_, reason",
    [
        ("ValidationException", "Succeeded", "Failed"),
        ("TableNotFoundException", "Accepted", "Refused"),
    ],
)
def test_only_a_backup_that_can_never_end_has_failed(error, type_, reason):
    (said,) = blocked(body_of("Backup"), Blocked("Refused", "why", error=error)).conditions

    assert (said.type, said.is_so, said.reason, said.message) == (type_, False, reason, "why")
