"""The arguments of `stator smoke-test`."""

from __future__ import annotations

import argparse
from dataclasses import dataclass
from pathlib import Path

from stator_node.cli.command import Command, run_of, settings_from
from stator_node.cli.server_flags import add_endpoint_url

TIMEOUT_SECONDS = 180  # With the cleanup, a run ends within the five minutes that Helm waits.


@dataclass(frozen=True, slots=True)
class SmokeTestSettings:
    endpoint_url: str
    endpoint_certificate: Path | None
    access_keys: Path | None
    timeout_seconds: int


def _add(parser: argparse.ArgumentParser) -> None:
    add_endpoint_url(parser)
    parser.add_argument(
        "--endpoint-certificate",
        type=Path,
        metavar="FILE",
        help="trust the endpoint only if it shows this certificate, whatever names that has "
        "(trust the authorities of AWS_CA_BUNDLE, or the system's)",
    )
    parser.add_argument(
        "--access-keys",
        type=Path,
        metavar="FILE",
        help="sign with a key from this file of administrators' keys (the environment's key)",
    )
    parser.add_argument(
        "--timeout-seconds",
        type=int,
        default=TIMEOUT_SECONDS,
        metavar="SECONDS",
        help=f"fail after this time; the cleanup may take another minute ({TIMEOUT_SECONDS})",
    )


def _settings(parser: argparse.ArgumentParser, parsed: argparse.Namespace) -> SmokeTestSettings:
    if parsed.timeout_seconds < 1:
        parser.error("--timeout-seconds must be at least 1")
    if parsed.endpoint_certificate and not parsed.endpoint_url.startswith("https://"):
        parser.error("--endpoint-certificate needs an --endpoint-url that begins with https://")
    return settings_from(SmokeTestSettings, parsed)


SMOKE_TEST = Command(
    "write, read and restore a scratch table, and report zones, sync times and round trips",
    _add,
    _settings,
    run_of("stator_node.cli.smoke_test.actions"),
)
