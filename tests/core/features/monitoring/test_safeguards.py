"""Three zones protect the data only if they are on three hosts."""

import pytest

from stator_core.features.monitoring.safeguards import Safeguard, lacking_in_storage


@pytest.mark.parametrize(
    "zones, hosts, lacking",
    [
        ("", "", [Safeguard.THREE_ZONES]),
        ("abc", "xxx", [Safeguard.THREE_ZONES]),
        ("aab", "xyz", [Safeguard.THREE_ZONES]),
        ("abc", "xyz", []),
    ],
)
def test_three_zones_need_three_hosts(zones, hosts, lacking):
    places = list(zip(zones, hosts, strict=True))

    assert lacking_in_storage(places, has_archive=True, encrypts=True) == lacking
