"""One Region owns the members of a global table, and lets one of them join or go at a time.

    group      [OWNER, TURN], two members' keys. Its version is the group's id, and then a counter
    sent:KEY   its version is when the inviter first had the turn to send this invitation

Any member may ask for a change, by an invitation or by beginning to leave. Only the owner gives the
*turn*, without which no invitation is sent and no member goes. So a replica is filled while nobody
goes, and one goes while all others stay.

Whoever gives a member up, or finds the owner gone, begins a group with a greater id and owns it.
Nothing that an earlier owner says counts from then on. Two members may do so at once, and one of
them wins. They cannot both let a member go meanwhile, because a member goes only when all its
partners have answered that they know the same facts.

The members of a strong table never change, so it has no group.

Joining comes first, then deleting, then leaving. Two fills may overlap while two owners have not
heard of each other.
"""

from __future__ import annotations

from typing import Final

from stator_core.features.global_tables.membership.incomplete import is_full
from stator_core.model.replicas.agreement import Agreement, Member, State

_FACT: Final = "group"
_TURNS_MAX: Final = 2**32  # of one group


def group_id(agreement: Agreement) -> int:
    return agreement.version(_FACT) // _TURNS_MAX


def owner(agreement: Agreement) -> Member | None:
    fact = agreement.get(_FACT)
    return agreement.member(fact[0]) if fact and not agreement.is_gone(fact[0]) else None


def changing(agreement: Agreement) -> Member | None:
    """Return the member whose turn it is."""
    fact = agreement.get(_FACT)
    member = agreement.member(fact[1]) if fact and fact[1] else None
    return member if member and _asks(member) else None


def has_turn(agreement: Agreement, member: Member) -> bool:
    return agreement.is_strong or changing(agreement) == member


def is_waiting(agreement: Agreement, member: Member) -> bool:
    return _asks(member) and not has_turn(agreement, member)


def begin_group(agreement: Agreement) -> None:
    """Make this member the owner of a new group. An invitation that may be under way goes on."""
    invited = changing(agreement)
    turn = invited.key if invited and invited.state is State.INVITED else ""
    version = (group_id(agreement) + 1) * _TURNS_MAX
    agreement.facts[_FACT] = [version, agreement.own, [agreement.own, turn]]


def give_turn(agreement: Agreement) -> None:
    """Decide whose turn it is, if this member is the owner or nobody is."""
    if owner(agreement) is None:
        begin_group(agreement)
    if owner(agreement) != agreement.me:
        return
    current, joined = changing(agreement), {member.region for member in agreement.partners()}
    for member in agreement.others():
        if member.state is State.INVITED and member != current and member.region in joined:
            agreement.move(member.key, State.GONE)  # Two members have asked for the same Region.

    def rank(member: Member) -> tuple[int, int, str]:
        if member.state is State.INVITED:
            urgency = 0 if member == current else 2
        elif member.state < State.ACTIVE or not is_full(agreement, member):
            urgency = 1  # It is joining, or has broken that off.
        else:
            # A replica is deleted in favour of a member, so it goes before those that leave.
            urgency = 3 if member.state is State.DELETING else 4
        return urgency, member.added, member.key

    chosen = min(filter(_asks, agreement.everyone()), key=rank, default=None)
    if chosen is not None and chosen != current:
        value = [agreement.own, chosen.key]
        agreement.facts[_FACT] = [agreement.version(_FACT) + 1, agreement.own, value]


def note_sending(agreement: Agreement, now: float) -> None:
    member = changing(agreement)
    if member and member.state is State.INVITED and member.source == agreement.own:
        agreement.put(f"sent:{member.key}", True, now)


def first_sent(agreement: Agreement, member: Member) -> float:
    """Return the time before which this invitation cannot have been sent."""
    return max(member.added, agreement.version(f"sent:{member.key}")) / 1000


def _asks(member: Member) -> bool:
    return member.state not in (State.ACTIVE, State.GONE)
