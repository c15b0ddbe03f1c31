"""What production needs and a laptop does not. A server that lacks one is well all the same."""

from __future__ import annotations

from collections.abc import Collection
from enum import StrEnum
from typing import Final

ZONES: Final = 3


class Safeguard(StrEnum):
    """In the order in which they are shown."""

    THREE_ZONES = "ThreeZones"
    ARCHIVE = "Archive"
    ACCESS_KEYS = "AccessKeys"
    TLS = "Tls"
    ENCRYPTION = "Encryption"
    ALERTS = "Alerts"  # Only Kubernetes knows of them.


def lacking_in_gateway(*, checks_keys: bool, has_tls: bool) -> list[Safeguard]:
    has = {Safeguard.ACCESS_KEYS: checks_keys, Safeguard.TLS: has_tls}
    return [safeguard for safeguard, is_there in has.items() if not is_there]


def lacking_in_storage(
    places: Collection[tuple[str, str]], *, has_archive: bool, encrypts: bool
) -> list[Safeguard]:
    """`places` has each storage node's zone and host. Zones on one host are lost together."""
    zones, hosts = {zone for zone, _ in places}, {host for _, host in places}
    has = {
        Safeguard.THREE_ZONES: min(len(zones), len(hosts)) >= ZONES,
        Safeguard.ARCHIVE: has_archive,
        Safeguard.ENCRYPTION: encrypts,
    }
    return [safeguard for safeguard, is_there in has.items() if not is_there]
