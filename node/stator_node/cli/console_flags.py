"""The arguments of `stator console`."""

from __future__ import annotations

import argparse
import re
from pathlib import Path
from typing import TYPE_CHECKING, Final

from stator_node.cli.command import Command, run_of
from stator_node.cli.server_flags import ENDPOINT_HELP, default_endpoint
from stator_node.roles.flag_values import endpoint_of, port_of

if TYPE_CHECKING:
    from stator_node.features.console.settings import ConsoleSettings

PORT: Final = 8003


def add(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--endpoint",
        "--endpoint-url",
        type=endpoint_of,
        default=default_endpoint(),
        metavar="URL",
        help=ENDPOINT_HELP,
    )
    parser.add_argument(
        "--endpoint-certificate",
        type=Path,
        metavar="FILE",
        help="trust the endpoint only if it shows this certificate, whatever names that has; a "
        "replaced file is reloaded (trust the authorities of AWS_CA_BUNDLE, or the system's)",
    )
    parser.add_argument(
        "--region",
        type=_region,
        default="us-east-1",
        help="the Region that requests are signed for (us-east-1)",
    )
    parser.add_argument(
        "--host",
        type=lambda text: text.removeprefix("[").removesuffix("]"),
        default="127.0.0.1",
        help="address to listen on, without TLS (127.0.0.1)",
    )
    add_port(parser)
    parser.add_argument(
        "--allowed-host",
        type=_name,
        action="append",
        default=[],
        metavar="NAME",
        help="a DNS name that browsers may use for the console; may be repeated (localhost and "
        "any IP address)",
    )
    parser.add_argument(
        "--with-parent",
        action="store_true",
        help="for `stator local --console-port`: stop when standard input ends",
    )


def add_port(parser: argparse.ArgumentParser) -> None:
    purpose = f"port for browsers, 0 for any ({PORT})"
    parser.add_argument("--port", type=port_of, default=PORT, help=purpose)


def settings(parser: argparse.ArgumentParser, parsed: argparse.Namespace) -> ConsoleSettings:
    from stator_node.features.console.settings import ConsoleSettings

    if parsed.endpoint_certificate and not parsed.endpoint.startswith("https:"):
        parser.error("--endpoint-certificate needs an --endpoint that begins with https://")
    return ConsoleSettings(
        parsed.host,
        parsed.port,
        parsed.endpoint.rstrip("/"),
        parsed.region,
        tuple(parsed.allowed_host),
        parsed.endpoint_certificate,
        parsed.with_parent,
    )


def _region(text: str) -> str:
    if not re.fullmatch(r"[\w.-]{1,63}", text, re.ASCII):
        raise argparse.ArgumentTypeError(f"{text!r} is no Region: write one such as eu-west-1")
    return text


def _name(text: str) -> str:
    if not re.fullmatch(r"[\w.-]{1,253}", text, re.ASCII):
        raise argparse.ArgumentTypeError(
            f"{text!r} is no DNS name: write it without scheme, port or wildcard"
        )
    return text.lower()


CONSOLE = Command(
    "serve the web console for an endpoint", add, settings, run_of("stator_node.processes.console")
)
