"""What stands between the doors and the rest, in every kind of gateway: wiring."""

from __future__ import annotations

from stator_node.access.guard import Guard, KnownTables, LookUp, Place
from stator_node.accounts.directory import Directory
from stator_node.borders.forwarding import Forwarding
from stator_node.commands.auditing import Auditing
from stator_node.commands.front_doors import DoorSettings
from stator_node.doors import Clock, Executor, TurnedAway, untold
from stator_node.gateway.access_keys import AccessKeys
from stator_node.sessions.keys import SessionKeys
from stator_node.sessions.service import TokenService


def behind_doors(
    executor: Executor,
    known: KnownTables,
    clock: Clock,
    access_keys: AccessKeys,
    directory: Directory,
    settings: DoorSettings,
    audit: Auditing,
    turned_away: TurnedAway,
    look_up: LookUp,
    *,
    is_strict: bool = False,
) -> Executor:
    """What the doors ask. Call it as soon as `executor` listens to other Regions, if it does."""
    sessions = SessionKeys(access_keys, clock)
    directory.sessions = sessions.find
    place = Place(settings.account, settings.region, is_strict=is_strict)
    guard = guard_before(executor, known, directory, place, clock, turned_away, look_up)
    front = TokenService(guard, directory.account, sessions, clock)
    return audit.before(front, executor, known, clock)


def guard_before(
    executor: Executor,
    known: KnownTables,
    directory: Directory,
    place: Place,
    clock: Clock,
    turned_away: TurnedAway = untold,
    look_up: LookUp | None = None,
) -> Guard:
    """It judges what other Regions forward too."""
    if not isinstance(executor, Forwarding):
        return Guard(executor, known, directory, place, clock, turned_away, look_up)
    place = Place(place.account, executor.region, executor.others)
    guard = Guard(executor, known, directory, place, clock, turned_away, look_up)
    executor.arrive = guard.execute
    return guard
