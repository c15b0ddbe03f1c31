"""The arguments of `stator recover`."""

from __future__ import annotations

import argparse
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from stator_node.cli import options
from stator_node.cli.command import Command, run_of, settings_from
from stator_node.cli.server_flags import add_endpoint

if TYPE_CHECKING:
    from stator_node.engine.transport.tls_files import TlsFiles

RECOVER_PURPOSE = "restore tables that have lost two of their three copies from the third"
TLS_FLAGS = ("tls_certificate", "tls_key", "tls_authority", "tls_peer_name")


@dataclass(frozen=True, slots=True)
class RecoverSettings:
    confirm: str | None
    cancelled: str | None
    accepted: str | None
    accept_empty: bool
    accept_outdated: bool
    output: str
    endpoint_url: str
    folder: Path | None
    seeds: tuple[tuple[str, int], ...]
    cluster_id: str | None
    tls: TlsFiles | None
    user: str | None


def add_confirmation(parser: argparse.ArgumentParser) -> None:
    step = parser.add_mutually_exclusive_group()
    step.add_argument(
        "--confirm",
        metavar="PLAN",
        help="carry out the plan with this id, or follow it; without it, the plan is shown first",
    )
    step.add_argument(
        "--cancel",
        dest="cancelled",
        metavar="PLAN",
        help="end a recovery that does not serve yet, and lift its seals",
    )
    step.add_argument(
        "--accept",
        dest="accepted",
        metavar="PLAN",
        help="accept a recovery's result, and let its sources go",
    )
    parser.add_argument(
        "--accept-empty",
        action="store_true",
        help="copy tables of which a part has no surviving replica, without that part's items; with"
        " --accept, let earlier sources go that have tables which the pool lacks",
    )
    parser.add_argument(
        "--accept-outdated",
        action="store_true",
        help="copy an earlier recovery's sources again, and give up all writes to its lost result",
    )


def _add_recover(parser: argparse.ArgumentParser) -> None:
    add_confirmation(parser)
    add_endpoint(parser)
    parser.add_argument(
        "--folder",
        type=Path,
        help="use no gateway, but the nodes of the `stator local --zones 3` in this directory",
    )
    parser.add_argument(
        "--cluster-id", help="use no gateway, but this cluster's storage nodes at --seeds"
    )
    parser.add_argument(
        "--user", help="without a gateway, the name that is recorded (your login and host)"
    )
    options.add_seeds(parser, required=False)
    options.add_tls(parser, "with --seeds: ")


def _settings(parser: argparse.ArgumentParser, parsed: argparse.Namespace) -> RecoverSettings:
    if bool(parsed.seeds) != bool(parsed.cluster_id):
        parser.error("--seeds and --cluster-id go together")
    if parsed.seeds and parsed.folder:
        parser.error("give either --folder or --seeds")
    return settings_from(RecoverSettings, parsed, TLS_FLAGS, tls=options.tls_of(parser, parsed))


RECOVER = Command(
    RECOVER_PURPOSE, _add_recover, _settings, run_of("stator_node.cli.quorum_recovery.actions")
)
