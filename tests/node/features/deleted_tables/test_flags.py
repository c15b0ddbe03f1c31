"""The period's flag becomes a setting, or a message that names the range."""

import pytest

from stator_node.cli.commands import parse
from stator_node.features.deleted_tables.flags import KeptPeriod


def test_the_flag_sets_the_period():
    assert parse(["local", "--keep-deleted-seconds=60"]).of(KeptPeriod) == KeptPeriod(60)


@pytest.mark.parametrize("text", ["-1", "1h", "3024001"])
def test_a_wrong_period_is_refused(text, capsys):
    with pytest.raises(SystemExit):
        parse(["local", f"--keep-deleted-seconds={text}"])
    assert "from 0 to 3024000" in capsys.readouterr().err
