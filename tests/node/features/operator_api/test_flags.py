"""A supervisor has an operator only if it has a port for one."""

import pytest

from stator_node.cli.commands import parse
from stator_node.features.operator_api.flags import OperatorSettings


@pytest.mark.parametrize(
    "flags, expected",
    [
        ("", None),
        ("--operator-port=0", OperatorSettings(0, defines_tables=False)),
        ("--operator-port=7 --tables-by-operator", OperatorSettings(7, defines_tables=True)),
    ],
)
def test_the_flags_make_the_settings(flags, expected):
    words = f"supervisor --folder=f --cluster-id=c --seeds=a:1 {flags}".split()

    assert parse(words).of(OperatorSettings) == expected
