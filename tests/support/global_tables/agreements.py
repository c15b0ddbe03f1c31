"""The agreement of a global table, as one of its members has it. Keys are the Regions' names."""

from stator_core.features.global_tables.membership import membership
from stator_core.model.replicas.agreement import Agreement, Member, State
from support.table_bodies import NOW, active, create_body

MUSIC = active(create_body())


def agreement_at(own, table=MUSIC, *, is_made=True, west=State.ACTIVE, **states):
    """West has founded it at `NOW`, and invited the other Regions, which are in these states."""
    agreement = membership.founded(table, "west", "west", "west:1", NOW, west)
    for name, state in states.items():
        agreement.add(
            Member(name, name, f"{name}:1", name, "west", is_made, int(NOW * 1000), state)
        )
    return Agreement(own, agreement.facts)


def replica(agreement, table=MUSIC, now=NOW):
    return membership.described(table, agreement, {}, now)
