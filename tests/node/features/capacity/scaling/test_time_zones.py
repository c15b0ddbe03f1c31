"""Which names are time zones."""

import pytest

from stator_node.features.capacity.scaling.time_zones import zone


@pytest.mark.parametrize("name", ["UTC", "Etc/GMT+9", "Europe/Amsterdam", "Pacific/Tahiti"])
def test_canonical_names_are(name):
    assert str(zone(name)) == name


@pytest.mark.parametrize("name", ["US/Eastern", "europe/berlin", "Europe", "../zone.tab", ""])
def test_aliases_and_paths_are_not(name):
    assert zone(name) is None
