"""A flag that a command accepts must reach its settings."""

from argparse import Namespace

import pytest

from stator_node.cli.command import settings_from
from stator_node.cli.settings import DrainSettings


def test_a_flag_without_a_member_fails_unless_the_caller_has_read_it():
    parsed = Namespace(command="drain", health_port=1, patience=None)

    assert settings_from(DrainSettings, parsed, ["patience"]) == DrainSettings(1)
    with pytest.raises(TypeError, match="DrainSettings has no member for patience"):
        settings_from(DrainSettings, parsed)
