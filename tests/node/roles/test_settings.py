"""A server has a feature's settings only where its flags turn that on, and shows no secret."""

import pytest

from stator_node.cli.commands import parse
from stator_node.features.templates.settings import TemplateSettings


@pytest.mark.parametrize(
    "command", ["node --folder=f --zone=z", "gateway", "supervisor --folder=f"]
)
def test_a_server_is_of_a_region_only_if_it_is_told_so(command):
    words = [*command.split(), "--cluster-id=c", "--seeds=pods:1"]

    assert parse([*words, "--own-region=eu-west-1"]).regions.own == "eu-west-1"
    assert parse(words).regions is None


def test_a_templates_parameters_are_not_printed_with_the_settings():
    settings = parse(["local", "--template=tables.yaml", "--parameter=Password=hunter2"])

    assert settings.of(TemplateSettings).parameters == (("Password", "hunter2"),)
    assert "tables.yaml" in repr(settings) and "hunter2" not in repr(settings)
