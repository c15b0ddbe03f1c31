"""The commands of `stator`, as a table. A new command is one more entry of `COMMANDS`.

Called by `__main__.py`. Exit codes: 0 done, 1 the command failed (the reason is on standard error),
2 the words of the command line are wrong.
"""

from __future__ import annotations

import argparse
import sys
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from stator_node.commands import arguments
from stator_node.commands.abbreviations import Parser
from stator_node.commands.access import arguments as access_arguments
from stator_node.commands.archive import arguments as archive_arguments
from stator_node.commands.regions import arguments as regions_arguments
from stator_node.commands.settings import (
    ArchiveSettings,
    ClusterSettings,
    CostSettings,
    DrainSettings,
    ExplainSettings,
    GatewaySettings,
    HotSettings,
    LocalSettings,
    NodeSettings,
    ReplicationSettings,
    Settings,
    SupervisorSettings,
    VerifySettings,
)
from stator_node.commands.usage import arguments as usage_arguments


@dataclass(frozen=True, slots=True)
class Command:
    """One word behind `stator`. `run` takes what `settings` makes, and returns the exit code."""

    purpose: str
    add_arguments: Callable[[argparse.ArgumentParser], None]
    settings: Callable[[argparse.ArgumentParser, argparse.Namespace], Settings]
    run: Callable[[Any], int]


def run(words: list[str]) -> int:
    """Do what the command line says. Returns the exit code; wrong words end as in `parse`."""
    command, settings = _read(words)
    return command.run(settings)


def parse(words: list[str]) -> Settings:
    """Read the command line. Prints usage and raises SystemExit(2) for wrong words."""
    return _read(words)[1]


def _read(words: list[str]) -> tuple[Command, Settings]:
    parser = Parser(
        prog="stator", description="An open DynamoDB: one process on a laptop, pods on Kubernetes."
    )
    commands = parser.add_subparsers(dest="command", required=True, metavar="COMMAND")
    for name, command in COMMANDS.items():
        command.add_arguments(commands.add_parser(name, help=command.purpose))
    parsed = parser.parse_args(words)
    command = COMMANDS[parsed.command]
    return command, command.settings(parser, parsed)


# Each imports late: `stator verify` needs no server, and a server no verifier.


def _local(settings: LocalSettings) -> int:
    if settings.prices is not None:  # A supervisor steers all the same, and logs it.
        from stator_node.cost import price_file

        try:
            price_file.read(settings.prices)
        except price_file.PricesRefused as error:
            print(f"stator: {error}", file=sys.stderr)
            return 1
    if settings.zones > 1:
        from stator_node.commands import local_zones

        return local_zones.run(settings)
    from stator_node.commands import local

    return local.run(settings)


def _verify(settings: VerifySettings) -> int:
    from stator_node.commands import verify
    from stator_node.commands.encryption import key_source

    return verify.run(settings.folder, sys.stdout, key_source(settings))


def _node(settings: NodeSettings) -> int:
    from stator_node.commands import node_process

    return node_process.run(settings)


def _gateway(settings: GatewaySettings) -> int:
    from stator_node.commands import gateway_process

    return gateway_process.run(settings)


def _supervisor(settings: SupervisorSettings) -> int:
    from stator_node.commands import supervisor_process

    return supervisor_process.run(settings)


def _drain(settings: DrainSettings) -> int:
    from stator_node.commands import drain

    return drain.run(settings)


def _cluster(settings: ClusterSettings) -> int:
    from stator_node.commands import cluster

    return cluster.run(settings, sys.stdout)


def _archive(settings: ArchiveSettings) -> int:
    from stator_node.commands.archive import actions

    return actions.run(settings)


def _regions(settings: ReplicationSettings) -> int:
    from stator_node.commands.regions import actions

    return actions.run(settings)


def _usage(settings: HotSettings | CostSettings) -> int:
    from stator_node.commands.usage import actions

    return actions.run(settings)


def _explain(settings: ExplainSettings) -> int:
    from stator_node.commands.access import explain

    return explain.run(settings)


COMMANDS = {
    "local": Command(
        "serve DynamoDB's API from one folder",
        arguments.add_local,
        arguments.local_settings,
        _local,
    ),
    "verify": Command(
        "check the files of a stopped data folder",
        arguments.add_verify,
        arguments.verify_settings,
        _verify,
    ),
    "node": Command(
        "serve partitions as a storage pod of a cluster",
        arguments.add_node,
        arguments.node_settings,
        _node,
    ),
    "gateway": Command(
        "serve DynamoDB's API from storage pods",
        arguments.add_gateway,
        arguments.gateway_settings,
        _gateway,
    ),
    "supervisor": Command(
        "steer the storage pods of a cluster",
        arguments.add_supervisor,
        arguments.supervisor_settings,
        _supervisor,
    ),
    "drain": Command(
        "have the storage pod of this host stop leading",
        arguments.add_drain,
        arguments.drain_settings,
        _drain,
    ),
    "cluster": Command(
        "look at a running cluster, and steer it",
        arguments.add_cluster,
        arguments.cluster_settings,
        _cluster,
    ),
    "archive": Command(
        "look at the archive, and restore a table from it",
        archive_arguments.add_archive,
        archive_arguments.settings,
        _archive,
    ),
    "rehearse": Command(
        "restore a table into a scratch table, and compare the two",
        archive_arguments.add_rehearse,
        archive_arguments.settings,
        _archive,
    ),
    "regions": Command(
        "look at the links of global tables, and steer them",
        regions_arguments.add,
        regions_arguments.settings,
        _regions,
    ),
    "access": Command(
        "see why a user or role may do something, or may not",
        access_arguments.add,
        access_arguments.settings,
        _explain,
    ),
    "hot": Command(
        usage_arguments.HOT_PURPOSE,
        usage_arguments.add_hot,
        usage_arguments.hot_settings,
        _usage,
    ),
    "cost": Command(
        "what the measured traffic and storage would cost on AWS",
        usage_arguments.add_cost,
        usage_arguments.cost_settings,
        _usage,
    ),
}
