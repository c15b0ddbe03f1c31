"""What a replica tells its peers after a quorum recovery has taken it back in time.

    rewound:KEY       when this member last lost items, or parts of a strong table's log
    unconfirmed:KEY   its agreement may be outdated, and no peer has answered since

The peers of a rewound member offer it all items again, so no fill or deletion ends on a round from
before the loss. A rewound member of a strong table may have forgotten votes, so it takes no part.
"""

from __future__ import annotations

from stator_core.features.global_tables.membership import copying
from stator_core.model.replicas.agreement import Agreement
from stator_core.model.tables.table import Table


def note_lost_items(agreement: Agreement, now: float) -> None:
    # `end_copies` orders this after the invitations, and the clock may have gone back since.
    invited_at = max(each.added for each in agreement.everyone()) / 1000
    agreement.put(f"rewound:{agreement.own}", int(now * 1000), max(now, invited_at + 0.001))
    # This member may have told only one peer of a write, so all compare their items.
    agreement.put("compare", f"{agreement.own} {now}", now)


def end_copies(agreement: Agreement, now: float) -> None:
    """End each copy whose source has lost items, perhaps before it had heard of that copy.

    A new member gives back what it has got, and older files would then replace its own items.
    """
    for member in agreement.everyone():
        has_lost = agreement.version(f"rewound:{member.source}") >= member.added
        if has_lost and copying.is_copied(agreement, member):
            copying.end(agreement, member, now)


def is_rewound(table: Table) -> bool:
    agreed = table.replication.agreed if table.replication else {}
    return bool(agreed) and f"rewound:{agreed['own']}" in agreed["facts"]


def rewound_since(before: Agreement, after: Agreement) -> set[str]:
    """Return the Regions of the partners that have lost items since `before`."""
    facts = {each.region: f"rewound:{each.key}" for each in after.partners()}
    return {region for region, name in facts.items() if after.get(name) != before.get(name)}


def set_unconfirmed(agreement: Agreement, now: float, *, is_so: bool) -> None:
    agreement.put(f"unconfirmed:{agreement.own}", is_so or None, now)


def is_unconfirmed(agreement: Agreement) -> bool:
    return bool(agreement.get(f"unconfirmed:{agreement.own}"))
