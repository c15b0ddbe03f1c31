"""The arguments of `stator upgrade`."""

from __future__ import annotations

import argparse
from dataclasses import dataclass
from pathlib import Path

from stator_node.cli import options
from stator_node.cli.command import Command, run_of, settings_from
from stator_node.cli.server_flags import add_endpoint
from stator_node.features.encryption import flags as key_flags
from stator_node.features.encryption.flags import KeySettings

FINALIZE_PURPOSE = "finalize an upgrade: allow the new formats, and give up the rollback"


@dataclass(frozen=True, slots=True)
class UpgradeSettings:
    action: str  # "status" or "finalize"
    endpoint_url: str
    output: str


@dataclass(frozen=True, slots=True)
class CheckSettings:
    folder: Path
    cluster_id: str | None
    keys: KeySettings
    access_keys: Path | None
    pool_key: Path | None
    may_be_missing: bool


def _add_upgrade(parser: argparse.ArgumentParser) -> None:
    actions = parser.add_subparsers(dest="action", required=True, metavar="ACTION")
    status = "show the format level, and what stands in the way of finalizing"
    add_endpoint(actions.add_parser("status", help=status))
    add_endpoint(actions.add_parser("finalize", help=FINALIZE_PURPOSE))
    check = "say whether anything would refuse a data directory's migration; it changes nothing"
    _add_check(actions.add_parser("check", help=check))


def _add_check(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--folder", type=Path, required=True, help="as its server has it, which may be running"
    )
    parser.add_argument(
        "--may-be-missing", action="store_true", help="pass without the folder, as on a new volume"
    )
    parser.add_argument("--cluster-id", help="the cluster that a node's directory must belong to")
    parser.add_argument(
        "--access-keys", type=Path, metavar="FILE", help="a file of keys that must be understood"
    )
    options.add_pool_key(parser)
    key_flags.add(parser)


def _settings(
    parser: argparse.ArgumentParser, parsed: argparse.Namespace
) -> UpgradeSettings | CheckSettings:
    if parsed.action != "check":
        return settings_from(UpgradeSettings, parsed)
    keys = key_flags.settings_of(parser, parsed)
    return CheckSettings(
        parsed.folder,
        parsed.cluster_id,
        keys,
        parsed.access_keys,
        parsed.pool_key,
        parsed.may_be_missing,
    )


def _run(settings: UpgradeSettings | CheckSettings) -> int:
    if isinstance(settings, CheckSettings):
        return run_of("stator_node.cli.upgrade.checking")(settings)
    return run_of("stator_node.cli.upgrade.actions")(settings)


UPGRADE = Command(
    "check a data directory before an upgrade, show the format level, or finalize",
    _add_upgrade,
    _settings,
    _run,
)
