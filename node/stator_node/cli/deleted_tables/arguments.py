"""The arguments of `stator undelete` and `purge`, shared by `stator cluster` and the plugin."""

from __future__ import annotations

import argparse
from dataclasses import dataclass

from stator_node.cli.command import Command, run_of, settings_from
from stator_node.cli.server_flags import add_endpoint

UNDELETE_PURPOSE = "list the deleted tables that are still kept, or bring one back"
PURGE_PURPOSE = "erase the items of a deleted table now; this cannot be undone"


@dataclass(frozen=True, slots=True)
class DeletedTableSettings:
    action: str  # "undelete" or "purge"
    subject: str | None  # the table
    table_id: str | None
    endpoint_url: str
    output: str
    new_name: str | None = None


def add_undelete(parser: argparse.ArgumentParser) -> None:
    purpose = "the deleted table's name; without it, all are listed"
    parser.add_argument("subject", nargs="?", metavar="TABLE", help=purpose)
    _add_id(parser)
    parser.add_argument("--as", dest="new_name", metavar="NAME", help="its new name (its own)")


def add_purge(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("subject", metavar="TABLE", help="the deleted table's name")
    _add_id(parser)


def check_choice(parser: argparse.ArgumentParser, parsed: argparse.Namespace) -> None:
    if parsed.subject is None and (parsed.table_id, parsed.new_name) != (None, None):
        parser.error("name the TABLE to undelete, or leave out --id and --as to list all")


def _add_id(parser: argparse.ArgumentParser) -> None:
    purpose = "its ID in the list, if several deleted tables have that name"
    parser.add_argument("--id", dest="table_id", metavar="ID", help=purpose)


def _add_undelete(parser: argparse.ArgumentParser) -> None:
    add_undelete(parser)
    add_endpoint(parser)


def _add_purge(parser: argparse.ArgumentParser) -> None:
    add_purge(parser)
    add_endpoint(parser)


def _settings(parser: argparse.ArgumentParser, parsed: argparse.Namespace) -> DeletedTableSettings:
    check_choice(parser, parsed)
    return settings_from(DeletedTableSettings, parsed, action=parsed.command)


_run = run_of("stator_node.cli.deleted_tables.actions")
UNDELETE = Command(UNDELETE_PURPOSE, _add_undelete, _settings, _run)
PURGE = Command(PURGE_PURPOSE, _add_purge, _settings, _run)
