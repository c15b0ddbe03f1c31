"""Parses the arguments of `kubectl stator` into settings.

Options that `kubectl` itself has mean the same and are handed on to it. Exit codes are those of
`stator`: 0 done, 1 it failed (the reason is on standard error), 2 the arguments are wrong.
"""

from __future__ import annotations

import argparse
from dataclasses import dataclass
from pathlib import Path

from stator_node.cli import console_flags
from stator_node.cli.checks.arguments import CHECK_PURPOSE, add_check, require_table
from stator_node.cli.deleted_tables.arguments import (
    PURGE_PURPOSE,
    UNDELETE_PURPOSE,
    add_purge,
    add_undelete,
    check_choice,
)
from stator_node.cli.log_level.arguments import LOG_LEVEL_PURPOSE, add_log_level, check_log_level
from stator_node.cli.parser import Parser
from stator_node.cli.quorum_recovery.arguments import RECOVER_PURPOSE, add_confirmation
from stator_node.cli.upgrade.arguments import FINALIZE_PURPOSE
from stator_node.cli.usage.arguments import (
    CALLERS_PURPOSE,
    HOT_PURPOSE,
    add_caller_ranking,
    add_ranking,
)

LOG_LINES = 2_000
POD_NAMES = "a storage pod, a node's id or a prefix of it, or a zone with one pod"


@dataclass(frozen=True, slots=True)
class PluginSettings:
    """What is asked. What an action does not take is None."""

    action: str  # the word behind `kubectl stator`
    kubectl_options: tuple[str, ...]
    pool: str | None
    output: str = "table"
    node: str | None = None
    subject: str | None = None  # a partition, or a table
    cancel: bool = False
    status: bool = False
    file: Path | None = None
    log_lines: int = LOG_LINES
    minutes: int | None = None
    top: int | None = None
    port: int = console_flags.PORT
    no_browser: bool = False
    confirm: str | None = None
    cancelled: str | None = None
    accepted: str | None = None
    accept_empty: bool = False
    accept_outdated: bool = False
    table_id: str | None = None
    new_name: str | None = None
    level: str | None = None


def parse(words: list[str]) -> PluginSettings:
    """Read the command line. Prints usage and raises SystemExit(2) for wrong arguments."""
    parser = Parser(
        prog="kubectl stator", description="Inspect and operate Stator's storage pools."
    )
    actions = parser.add_subparsers(dest="action", required=True, metavar="ACTION")
    status = actions.add_parser(
        "status", help="show pools, nodes and partitions, whether each pool is well, and what to do"
    )
    partitions = actions.add_parser("partitions", help="list only the partitions")
    partitions.add_argument("subject", nargs="?", metavar="TABLE", help="show only this table")
    backups = actions.add_parser("backups", help="list what can be restored from the archive")
    backups.add_argument("subject", nargs="?", metavar="TABLE", help="show only this table")
    add_caller_ranking(callers := actions.add_parser("callers", help=CALLERS_PURPOSE))
    hot = actions.add_parser("hot", help=HOT_PURPOSE)
    add_ranking(hot)
    drain = actions.add_parser("drain", help="move leaders and replicas off a storage pod")
    drain.add_argument("node", metavar="POD", help=POD_NAMES)
    drain.add_argument("--cancel", action="store_true", help="cancel the drain")
    replace = actions.add_parser("replace", help="replace a storage pod's volume now")
    replace.add_argument("node", metavar="POD", help="the pod's name")
    replace.add_argument(
        "--cancel", action="store_true", help="cancel the replacement, if it has not begun"
    )
    transfer = actions.add_parser("transfer", help="transfer a partition's leadership to a pod")
    transfer.add_argument("subject", metavar="PARTITION", type=_partition, help="its number")
    transfer.add_argument("node", metavar="POD", help=POD_NAMES)
    report = actions.add_parser("report", help="write a support bundle, without secrets")
    report.add_argument(
        "--file", type=Path, help="the file to write (stator-report-NAMESPACE-TIME.tar.gz)"
    )
    report.add_argument(
        "--log-lines",
        type=_lines,
        default=LOG_LINES,
        help="how many lines of each container's log to include (%(default)s)",
    )
    console = actions.add_parser("console", help="open the pool's console in a browser")
    console_flags.add_port(console)
    console.add_argument(
        "--no-browser", action="store_true", help="only print the console's address"
    )
    add_check(check := actions.add_parser("check", help=CHECK_PURPOSE))
    recover = actions.add_parser("recover", help=RECOVER_PURPOSE)
    add_confirmation(recover)
    actions.add_parser("finalize", help=FINALIZE_PURPOSE)
    add_undelete(undelete := actions.add_parser("undelete", help=UNDELETE_PURPOSE))
    add_purge(purge := actions.add_parser("purge", help=PURGE_PURPOSE))
    add_log_level(log_level := actions.add_parser("log-level", help=LOG_LEVEL_PURPOSE))
    for action in actions.choices.values():
        _add_common(action)
    with_output = status, partitions, backups, callers, hot, check, recover, undelete, purge
    for action in (*with_output, log_level):
        action.add_argument(
            "--output",
            "-o",
            choices=("table", "json"),
            default="table",
            help="the output format (table)",
        )
    members = vars(parsed := parser.parse_args(words))
    if parsed.action == "check":
        require_table(check, parsed)
    if parsed.action == "undelete":
        check_choice(undelete, parsed)
    if parsed.action == "log-level":
        check_log_level(log_level, parsed)
    options = _kubectl_options(members)
    return PluginSettings(kubectl_options=options, **members)


def _add_common(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--pool", help="the StoragePool, if the namespace has several")
    parser.add_argument("--namespace", "-n", help="the namespace (the current one)")
    parser.add_argument("--context", help="the context of the kubeconfig (the current one)")
    parser.add_argument("--kubeconfig", help="the kubeconfig (as kubectl finds it)")


def _kubectl_options(members: dict[str, str | None]) -> tuple[str, ...]:
    """Take what is kubectl's own out of the members."""
    given = {name: members.pop(name) for name in ("kubeconfig", "context", "namespace")}
    return tuple(f"--{name}={value}" for name, value in given.items() if value)


def _partition(text: str) -> str:
    if not text.isdecimal():
        raise argparse.ArgumentTypeError(f"{text} is no partition: `kubectl stator partitions`")
    return text


def _lines(text: str) -> int:
    if not text.isdecimal() or not int(text):
        raise argparse.ArgumentTypeError(f"{text} is no number of lines")
    return int(text)
