"""The period's flag becomes a setting, or a message that names the range."""

import pytest

from stator_node.cli.commands import parse
from stator_node.features.deleted_tables.flags import KeptPeriod


def test_the_flag_sets_the_period():
    assert parse(["local", "--keep-deleted-seconds=60"]).of(KeptPeriod) == KeptPeriod(60)


@pytest.mark.parametrize("flags, seconds", [([], 86_400), (["--keep-deleted-seconds=0"], 0)])
def test_a_supervisor_keeps_tables_for_a_day_unless_told_otherwise(flags, seconds):
    words = "supervisor", "--folder=data", "--cluster-id=c", "--seeds=127.0.0.1:1", "--port=2"
    assert parse([*words, *flags]).of(KeptPeriod) == KeptPeriod(seconds)


@pytest.mark.parametrize("text", ["-1", "1h", "3024001"])
def test_a_wrong_period_is_refused(text, capsys):
    with pytest.raises(SystemExit):
        parse(["local", f"--keep-deleted-seconds={text}"])
    assert "from 0 to 3024000" in capsys.readouterr().err
