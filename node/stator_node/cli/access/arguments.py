"""The arguments of `stator access`."""

from __future__ import annotations

import argparse
from dataclasses import dataclass

from stator_node.cli.command import Command, run_of, unchecked
from stator_node.cli.server_flags import add_endpoint


@dataclass(frozen=True, slots=True)
class ExplainSettings:
    """What `stator access explain` asks a gateway."""

    endpoint_url: str
    output: str
    user: str | None
    role: str | None  # NAME or NAME/SESSION
    action: str
    resource: str | None
    request: str | None  # JSON, or file://FILE
    context: list[tuple[str, str]]


def add(parser: argparse.ArgumentParser) -> None:
    actions = parser.add_subparsers(required=True, metavar="ACTION")
    explain = actions.add_parser("explain", help="show which statement allows or denies a request")
    who = explain.add_mutually_exclusive_group(required=True)
    who.add_argument("--user", metavar="NAME", help="the user who makes the request")
    who.add_argument("--role", metavar="NAME[/SESSION]", help="the role whose session makes it")
    explain.add_argument(
        "action", metavar="ACTION", help="an action, such as GetItem or iam:CreateUser"
    )
    about = explain.add_mutually_exclusive_group()
    about.add_argument("--resource", help="TABLE, TABLE/index/INDEX or an ARN (*)")
    about.add_argument(
        "--request", metavar="JSON", help="the operation's whole request, or file://FILE"
    )
    explain.add_argument(
        "--context",
        type=_pair,
        action="append",
        default=[],
        metavar="KEY=VALUE",
        help="a condition key's value; may be repeated, also for one key",
    )
    add_endpoint(explain)


def _pair(text: str) -> tuple[str, str]:
    key, equals, value = text.partition("=")
    if not key or not equals:
        raise argparse.ArgumentTypeError(f"{text} is not KEY=VALUE")
    return key, value


ACCESS = Command(
    "explain why a user or role is allowed or refused",
    add,
    unchecked(ExplainSettings),
    run_of("stator_node.cli.access.explain"),
)
