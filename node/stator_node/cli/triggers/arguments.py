"""The arguments of `stator triggers`."""

from __future__ import annotations

import argparse
from dataclasses import dataclass

from stator_node.cli.command import Command, run_of
from stator_node.cli.server_flags import add_endpoint

_ON_DEAD_LETTERS = {
    "dead-letters": "list the records that a trigger has given up on, oldest first",
    "redrive": "resend a trigger's dead letters, and delete those that are delivered",
    "purge": "delete a trigger's dead letters",
}


@dataclass(frozen=True, slots=True)
class TriggersSettings:
    """What `stator triggers` asks a gateway for."""

    endpoint_url: str
    output: str
    action: str = "list"
    table: str | None = None
    uuid: str | None = None


def add(parser: argparse.ArgumentParser) -> None:
    add_endpoint(parser)
    actions = parser.add_subparsers(dest="action", metavar="ACTION")
    listing = actions.add_parser(
        "list", help="show each trigger's state, lag, counts and errors (the default)"
    )
    listing.add_argument("--table", help="show only this table's triggers")
    for name, purpose in _ON_DEAD_LETTERS.items():
        action = actions.add_parser(name, help=purpose)
        action.add_argument("uuid", metavar="UUID", help="the trigger's UUID, as `list` shows it")
    for action in actions.choices.values():
        add_endpoint(action, is_repeated=True)


def settings(_: argparse.ArgumentParser, parsed: argparse.Namespace) -> TriggersSettings:
    given = {k: v for k, v in vars(parsed).items() if k != "command" and v is not None}
    return TriggersSettings(**given)


TRIGGERS = Command(
    "inspect triggers; list, resend or delete their dead letters",
    add,
    settings,
    run_of("stator_node.cli.triggers.actions"),
)
