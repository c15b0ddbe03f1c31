"""Which refusals end a Backup."""

import pytest

from sample_backups import body_of
from stator_operator.backups.backup_plan import hindered
from stator_operator.backups.outcome import Held


@pytest.mark.parametrize(
    "error, type_, reason",
    [
        ("ValidationException", "Succeeded", "Failed"),
        ("TableNotFoundException", "Accepted", "Refused"),
    ],
)
def test_only_a_backup_that_can_never_end_has_failed(error, type_, reason):
    (said,) = hindered(body_of("Backup"), Held("Refused", "why", error=error)).conditions

    assert (said.type, said.is_so, said.reason, said.message) == (type_, False, reason, "why")
