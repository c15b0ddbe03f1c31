"""The arguments of each command: which it takes, and the settings that they make.

Two functions a command, named in the table of `commands.py`. Flags that do not go together are
refused here. Those that several commands have are in `options.py`, and a feature's in its
directory.
"""

from __future__ import annotations

import argparse
import os
import re
from collections.abc import Callable
from pathlib import Path
from typing import Any

from stator_core import format_level
from stator_core.features.capacity.strict.rules import EASY, STRICT
from stator_node import features
from stator_node.cli import options, seed_flags
from stator_node.cli.checks.arguments import add_check
from stator_node.cli.command import settings_from
from stator_node.cli.deleted_tables.arguments import (
    PURGE_PURPOSE,
    UNDELETE_PURPOSE,
    add_purge,
    add_undelete,
)
from stator_node.cli.local_regions import arguments_of_regions
from stator_node.cli.log_level.arguments import LOG_LEVEL_PURPOSE, add_log_level
from stator_node.cli.server_flags import ENDPOINT_HELP, default_endpoint
from stator_node.cli.settings import ClusterSettings, InitSettings, VerifySettings
from stator_node.cli.templates import arguments as template_flags
from stator_node.cli.upgrade.arguments import FINALIZE_PURPOSE
from stator_node.cli.usage import arguments as usage
from stator_node.engine.storage.memory_budget import PROCESS_BYTES
from stator_node.features.encryption import flags as key_flags
from stator_node.processes import in_memory
from stator_node.roles import topics
from stator_node.roles.flag_values import endpoint_of, seeds_of, size_of
from stator_node.roles.settings import (
    GatewaySettings,
    LocalSettings,
    NodeSettings,
    ServerSettings,
    SupervisorSettings,
)
from stator_node.roles.topics import add_port, group

NODE_NAMES = "a node's id, a prefix of its id, or its zone"
PARTITION_NAMES = "a partition's number, as `status` shows it"
CLUSTER_FOLDER = Path("data")
BY_ENDPOINT = ("status", "backups", "callers", "hot")  # These actions of `cluster` only read.


def _add_features(parser: argparse.ArgumentParser, server: str) -> None:
    """Add the features' flags, and note their names for `settings_from`."""
    first = len(parser._actions)
    for flags in features.flags_of(server):
        flags.add(parser)
    parser.set_defaults(of_features=["of_features", *(it.dest for it in parser._actions[first:])])


def _server[S: ServerSettings](
    kind: type[S], parser: argparse.ArgumentParser, parsed: argparse.Namespace, **made: Any
) -> S:
    own = [flags.settings(parser, parsed) for flags in features.flags_of(parsed.command)]
    by_type = {type(each): each for each in own if each is not None}
    telemetry = options.telemetry_of(parser, parsed)
    read = *parsed.of_features, *options.COMBINED, *template_flags.OF_LOCAL
    return settings_from(kind, parsed, read, telemetry=telemetry, features=by_type, **made)


def add_local(parser: argparse.ArgumentParser) -> None:
    _add_place(parser)
    template_flags.add_to_local(parser)
    seed_flags.add(parser)
    options.add_client_servers(parser)
    add_port(parser, topics.CLIENTS, "--console-port", "serve the web console on this port (none)")
    group(parser, topics.DATA).add_argument(
        "--sync",
        action=argparse.BooleanOptionalAction,
        default=True,
        help="acknowledge a write only when it is on the disk (the default); --no-sync leaves "
        "writes to the operating system: faster, and lost in a power cut",
    )
    group(parser, topics.DATA).add_argument(
        "--preload",
        action="store_true",
        help="load all code at the start. Otherwise a single process starts sooner, but pauses "
        "once at the first request for backups, alarms, triggers, PartiQL or gRPC",
    )
    group(parser, topics.DATA).add_argument(
        "--zones",
        type=int,
        choices=(1, 3),
        default=1,
        help="with 3, run a cluster of three storage processes, each with a copy of every table "
        "(1)",
    )
    group(parser, topics.GLOBAL_TABLES).add_argument(
        "--region-count",
        type=int,
        choices=(1, 2, 3),
        default=1,
        help="with 2 or 3, run that many linked Regions: eu-west-1, us-east-1 and us-west-2. Each "
        "has the directory FOLDER-REGION, and ports that are ten higher than the one before (1)",
    )
    _add_split_operations(parser, "with --zones 3: ")
    options.add_table_delay_seconds(parser)
    options.add_ttl_round_seconds(parser)
    group(parser, topics.TIMING).add_argument(
        "--test-clock",
        action="store_true",
        help="for tests: let POST /_stator/clock move the clock forward",
    )
    options.add_memory(parser)
    options.add_disk_reserve(parser)
    add_port(
        parser, topics.MONITORING, "--metrics-port", "HTTP port of /metrics, for Prometheus (none)"
    )
    options.add_pool_key(parser)
    options.add_telemetry(parser)
    options.add_link_compression(parser)
    options.add_tls(parser, "with --zones 3: ")
    _add_features(parser, "local")


def _add_place(parser: argparse.ArgumentParser) -> None:
    place = group(parser, topics.DATA).add_mutually_exclusive_group()
    place.add_argument(
        "--folder", type=Path, default=Path("data"), help="where the data is kept (./data)"
    )
    place.add_argument(
        "--in-memory",
        action="store_true",
        help="keep no data after exit: use a temporary directory, and do not sync",
    )


def local_settings(
    parser: argparse.ArgumentParser, parsed: argparse.Namespace
) -> LocalSettings | list[LocalSettings]:
    """Return the settings of one process, or with `--region-count` those of each Region."""
    if (count := vars(parsed).pop("region_count")) == 1:
        return _of_one_region(parser, parsed)
    return [_of_one_region(parser, each) for each in arguments_of_regions(parser, parsed, count)]


def _of_one_region(parser: argparse.ArgumentParser, parsed: argparse.Namespace) -> LocalSettings:
    tls = options.tls_of(parser, parsed)
    if tls is not None and parsed.zones == 1:
        parser.error("--tls-certificate is for the storage processes of --zones 3")
    if parsed.split_operations is not None and parsed.zones == 1:
        parser.error("--split-operations needs --zones 3: one process has no partitions to split")
    if parsed.zones > 1 and not parsed.sync:
        parser.error(
            "--no-sync is for one process: with --zones 3 a write is answered when two of three "
            "have it on their disks, and elections rely on that"
        )
    if parsed.in_memory:
        parsed.folder, parsed.sync = in_memory.new_name(), parsed.zones > 1
    parsed.seed_files = tuple(parsed.seed_files)
    # By identity: a number from the command line is another object, even if it is equal.
    if parsed.table_delay_seconds is EASY.table_delay_seconds:
        if parsed.strict:
            parsed.table_delay_seconds = STRICT.table_delay_seconds
        elif parsed.zones == 1:
            parsed.table_delay_seconds = 0.0
    https, templates = options.https_of(parser, parsed), template_flags.of_local(parser, parsed)
    return _server(LocalSettings, parser, parsed, tls=tls, https=https).including(templates)


def add_verify(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("folder", type=Path, help="the data directory")
    said = "the data directories of other nodes, whose replicas are then compared"
    parser.add_argument("others", type=Path, nargs="*", default=(), help=said)
    parser.add_argument(
        "--accept-loss",
        action="store_true",
        help="give up the acknowledged writes of logs that are missing or cut short, so that the "
        "server starts again. Do this to a cluster's node only if its peers have lost them too",
    )
    _add_features(parser, "verify")


def verify_settings(parser: argparse.ArgumentParser, parsed: argparse.Namespace) -> VerifySettings:
    parsed.others = tuple(parsed.others)
    keys = key_flags.settings_of(parser, parsed)
    return settings_from(VerifySettings, parsed, parsed.of_features, keys=keys)


def add_node(parser: argparse.ArgumentParser) -> None:
    group(parser, topics.DATA).add_argument(
        "--folder", type=Path, required=True, help="where the data is kept"
    )
    options.add_host(parser)
    add_port(parser, topics.CLUSTER, "--port", "port for other pods (any)", default=0)
    options.add_cluster_id(parser)
    group(parser, topics.CLUSTER).add_argument("--zone", required=True, help="this pod's zone")
    options.add_ttl_round_seconds(parser)
    group(parser, topics.TIMING).add_argument(
        "--test-clock",
        action="store_true",
        help="for tests: let `stator local --test-clock` move the clock forward",
    )
    group(parser, topics.CLUSTER).add_argument(
        "--with-parent",
        action="store_true",
        help="stop when standard input ends, as it does when the parent process exits",
    )
    options.add_memory(parser)
    group(parser, topics.DATA).add_argument(
        "--memory-request",
        type=lambda text: size_of(text, PROCESS_BYTES),
        metavar="SIZE",
        default=os.environ.get("STATOR_MEMORY_REQUEST") or None,
        help="this pod's memory request in Kubernetes; without --memory, the cache and the "
        "write buffers are sized for it (STATOR_MEMORY_REQUEST)",
    )
    group(parser, topics.CLUSTER).add_argument(
        "--move-bytes-per-second",
        type=lambda text: size_of(text, 1 << 20, "a second's bytes"),
        metavar="SIZE",
        help="limit the traffic for moving and rebuilding replicas, sent and received together, "
        "such as 50Mi (16Mi while clients' requests wait for a CPU, otherwise no "
        "limit)",
    )
    options.add_disk_reserve(parser)
    options.add_seeds(parser, required=False)
    group(parser, topics.DATA).add_argument(
        "--needs-format-level",
        type=int,
        choices=range(format_level.OLDEST, format_level.NEWEST + 1),
        help="do not start unless this release supports that format level",
    )
    group(parser, topics.CLUSTER).add_argument(
        "--fence-file",
        type=Path,
        metavar="FILE",
        help="fence the node: serve nothing while this file holds any word but `false`",
    )
    options.add_health_port(parser, required=False)
    options.add_telemetry(parser)
    options.add_link_compression(parser)
    options.add_tls(parser, "")
    _add_features(parser, "node")


def node_settings(parser: argparse.ArgumentParser, parsed: argparse.Namespace) -> NodeSettings:
    del parsed.needs_format_level  # The parser has checked it, and that is all.
    return _server(NodeSettings, parser, parsed, tls=options.tls_of(parser, parsed))


def add_gateway(parser: argparse.ArgumentParser) -> None:
    options.add_client_servers(parser)
    options.add_memory(parser, "let requests and answers wait, so as to stay within")
    options.add_cluster_id(parser)
    options.add_seeds(parser, required=True)
    group(parser, topics.CLUSTER).add_argument(
        "--supervisor",
        type=seeds_of,
        default=(),
        metavar="HOST:PORT,...",
        help="where to find the supervisors, which create and change tables",
    )
    options.add_pool_key(parser)
    _add_features(parser, "gateway")
    group(parser, topics.CLUSTER).add_argument(
        "--zone",
        default=os.environ.get("STATOR_ZONE", ""),
        help="this gateway's zone, which eventually consistent reads prefer (STATOR_ZONE)",
    )
    options.add_health_port(parser, required=False)
    options.add_telemetry(parser)
    options.add_link_compression(parser)
    options.add_tls(parser, "")


def gateway_settings(
    parser: argparse.ArgumentParser, parsed: argparse.Namespace
) -> GatewaySettings:
    tls = options.tls_of(parser, parsed)
    https = options.https_of(parser, parsed)
    return _server(GatewaySettings, parser, parsed, tls=tls, https=https)


def _add_split_operations(parser: argparse.ArgumentParser, when: str = "") -> None:
    group(parser, topics.CAPACITY).add_argument(
        "--split-operations",
        type=_operations,
        metavar="COUNT",
        help=f"{when}split a partition that serves this many reads a second; a write counts as "
        "three reads (3000)",
    )


def add_supervisor(parser: argparse.ArgumentParser) -> None:
    group(parser, topics.DATA).add_argument(
        "--folder",
        type=Path,
        required=True,
        help="where this supervisor keeps its copy of the control store",
    )
    options.add_host(parser)
    add_port(parser, topics.CLUSTER, "--port", "port for gateways (any)", default=0)
    group(parser, topics.CLIENTS).add_argument(
        "--region",
        default="us-east-1",
        help="the Region in the ARNs of tables that are created from Table objects",
    )
    options.add_cluster_id(parser)
    options.add_seeds(parser, required=True)
    options.add_account(parser)
    options.add_pool_key(parser)
    options.add_table_delay_seconds(parser)
    options.add_health_port(parser, required=False)
    group(parser, topics.CLUSTER).add_argument(
        "--moves-per-pod",
        type=_moves,
        metavar="COUNT",
        help="how many replicas a storage pod sends at a time, and how many it receives (4)",
    )
    _add_split_operations(parser)
    options.add_telemetry(parser)
    options.add_tls(parser, "")
    _add_features(parser, "supervisor")


def supervisor_settings(
    parser: argparse.ArgumentParser, parsed: argparse.Namespace
) -> SupervisorSettings:
    return _server(SupervisorSettings, parser, parsed, tls=options.tls_of(parser, parsed))


def add_drain(parser: argparse.ArgumentParser) -> None:
    options.add_health_port(parser, required=True)


def add_cluster(parser: argparse.ArgumentParser) -> None:
    actions = parser.add_subparsers(dest="action", required=True, metavar="ACTION")
    actions.add_parser("status", help="show nodes and partitions: leaders, zones, lag, sizes")
    backups = actions.add_parser("backups", help="list what can be restored from the archive")
    backups.add_argument("subject", nargs="?", metavar="TABLE", help="show only this table")
    usage.add_caller_ranking(actions.add_parser("callers", help=usage.CALLERS_PURPOSE))
    usage.add_ranking(actions.add_parser("hot", help=usage.HOT_PURPOSE))
    drain = actions.add_parser("drain", help="move leaders and replicas off a node")
    drain.add_argument("node", metavar="NODE", help=NODE_NAMES)
    drain.add_argument("--cancel", action="store_true", help="cancel the drain")
    remove = actions.add_parser("remove", help="remove a node that will never come back")
    remove.add_argument("node", metavar="NODE", help=NODE_NAMES)
    split = actions.add_parser("split", help="split a partition in two")
    split.add_argument(
        "subject",
        metavar="TABLE|PARTITION",
        help="a partition's number, or a table's name to split its largest partition; 0 gives the "
        "client tokens a partition of their own",
    )
    split.add_argument(
        "--at",
        type=_hash,
        metavar="HASH",
        help="the hash to split at, in hexadecimal (the hash that halves the partition's data)",
    )
    merge = actions.add_parser("merge", help="merge a partition with the next one")
    merge.add_argument("subject", metavar="PARTITION", type=_partition, help=PARTITION_NAMES)
    transfer = actions.add_parser(
        "transfer", help="transfer a partition's leadership to another node"
    )
    transfer.add_argument("subject", metavar="PARTITION", type=_partition, help=PARTITION_NAMES)
    transfer.add_argument("node", metavar="NODE", help=NODE_NAMES)
    add_check(actions.add_parser("check", help="start a check of a table, without waiting for it"))
    _add_audited_actions(actions.add_parser)
    for name, action in actions.choices.items():
        server = action.add_mutually_exclusive_group()
        server.add_argument(
            "--folder", type=Path, default=CLUSTER_FOLDER, help="the cluster's directory (./data)"
        )
        said = f"{ENDPOINT_HELP}; without either flag, it is asked if ./data has no cluster"
        server.add_argument(
            "--endpoint-url",
            type=endpoint_of,
            metavar="URL",
            help=said if name in BY_ENDPOINT else argparse.SUPPRESS,
        )
        action.add_argument(
            "--output", choices=("table", "json"), default="table", help="the output format (table)"
        )
    _add_init(actions.add_parser("init", help="create a pool on empty storage nodes, once"))


def _add_init(parser: argparse.ArgumentParser) -> None:
    options.add_cluster_id(parser)
    options.add_seeds(parser, required=True)
    options.add_tls(parser, "")
    parser.add_argument(
        "--output", choices=("table", "json"), default="table", help="the output format (table)"
    )


def cluster_settings(
    parser: argparse.ArgumentParser, parsed: argparse.Namespace
) -> ClusterSettings | InitSettings:
    """A cluster in ./data comes before the environment's endpoint."""
    if parsed.action == "init":
        tls = options.tls_of(parser, parsed)
        return InitSettings(parsed.cluster_id, parsed.seeds, tls, parsed.output)
    if parsed.action not in BY_ENDPOINT:
        if parsed.endpoint_url is not None:
            parser.error(_without_endpoint(parsed.action))
    elif parsed.endpoint_url is None and parsed.folder is CLUSTER_FOLDER:
        try:
            has_cluster = (CLUSTER_FOLDER / "control").exists()
            parsed.endpoint_url = None if has_cluster else endpoint_of(default_endpoint())
        except (argparse.ArgumentTypeError, OSError) as error:
            parser.error(f"give --folder or --endpoint-url: {error}")
    return settings_from(ClusterSettings, parsed)


def _without_endpoint(action: str) -> str:
    said = f"`stator cluster {action}` acts without an access key, so it takes --folder"
    if action in ("drain", "remove", "split", "merge", "transfer"):
        return f"{said}. For a pool, see `kubectl stator --help`"
    command = "upgrade finalize" if action == "finalize" else action
    return f"{said}. With --endpoint-url, use `stator {command}`"


def _add_audited_actions(add_action: Callable[..., argparse.ArgumentParser]) -> None:
    finalize = add_action("finalize", help=FINALIZE_PURPOSE)
    add_undelete(undelete := add_action("undelete", help=UNDELETE_PURPOSE))
    purpose = "undelete nothing, and show whether the table is ACTIVE yet"
    undelete.add_argument("--status", action="store_true", help=purpose)
    add_purge(purge := add_action("purge", help=PURGE_PURPOSE))
    add_log_level(log_level := add_action("log-level", help=LOG_LEVEL_PURPOSE))
    for action in (finalize, undelete, purge, log_level):
        purpose = "record it in a pool's audit: `-` or `table:NAME` (none)"
        action.add_argument("--audit", metavar="SINK", help=purpose)
        action.add_argument(
            "--user", default="stator", metavar="NAME", help="who asks, for that record (stator)"
        )


def _hash(text: str) -> str:
    if not 0 < int(text, 16) < 1 << 64:
        raise argparse.ArgumentTypeError(f"{text} cuts nothing: hashes have 16 hexadecimal digits")
    return text


def _partition(text: str) -> str:
    if not text.isdecimal():
        raise argparse.ArgumentTypeError(f"{text} is no partition: `stator cluster status` says")
    return text


def _moves(text: str) -> int:
    if not re.fullmatch(r"[1-9][0-9]?", text) or int(text) > 64:
        raise argparse.ArgumentTypeError(f"{text} is no number of moves: from 1 to 64")
    return int(text)


def _operations(text: str) -> int:
    if not re.fullmatch(r"[1-9][0-9]{0,8}", text):
        raise argparse.ArgumentTypeError(f"{text} is no number of operations: 1 at least")
    return int(text)
