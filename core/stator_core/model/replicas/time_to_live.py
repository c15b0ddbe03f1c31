"""Decides whether a replica may delete expired items.

An expiry is replicated like any other deletion, so a single replica with an outdated setting would
delete items in every Region. Only an ACTIVE replica applies the settings of other Regions.
"""

from __future__ import annotations

from typing import Final

from stator_core.model.replicas.agreement import Agreement, State
from stator_core.model.tables.table import Table, TimeToLive

SETTING: Final = "expires_by:"  # the name of the agreement's fact


def may_expire(table: Table) -> bool:
    """Return whether time to live is on and, in a replica, is what the Regions have agreed on."""
    if table.expires_by is None:
        return False
    agreement = Agreement.of(table)
    return agreement is None or (
        agreement.me.state is State.ACTIVE and agreement.get(SETTING) == table.expires_by
    )


def setting_version(table: Table) -> int:
    """Return when the agreed setting last changed, in epoch milliseconds, or 0 if it never has."""
    agreement = Agreement.of(table)
    return agreement.version(SETTING) if agreement else 0


def without_outdated(table: Table, agreement: Agreement, now: float) -> Table:
    """Disable an outdated time to live of a replica that is about to become a plain table."""
    if table.expires_by is None or table.expires_by == agreement.get(SETTING):
        return table
    return table.changed(time_to_live=TimeToLive(table.expires_by, "DISABLED", now))
