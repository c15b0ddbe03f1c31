"""The flags by which every command finds its server. docs/reference/cli.md describes them.

`endpoint.py` sends the requests. It is not imported here, because a server's start reads these too.
"""

from __future__ import annotations

import argparse
import os
from typing import Final

from stator_node.roles.flag_values import endpoint_of

ENDPOINT: Final = "http://127.0.0.1:8000"
ENDPOINT_HELP: Final = (
    f"Stator's endpoint (AWS_ENDPOINT_URL_DYNAMODB, AWS_ENDPOINT_URL or {ENDPOINT})"
)


def default_endpoint() -> str:
    given = os.environ.get("AWS_ENDPOINT_URL_DYNAMODB") or os.environ.get("AWS_ENDPOINT_URL")
    return given or ENDPOINT


def add_endpoint(parser: argparse.ArgumentParser, *, is_repeated: bool = False) -> None:
    """Add --endpoint-url and --output. With `is_repeated`, the parser above gives the defaults."""
    add_endpoint_url(parser, is_repeated=is_repeated)
    parser.add_argument(
        "--output",
        choices=("table", "json"),
        default=argparse.SUPPRESS if is_repeated else "table",
        help="the output format (table)",
    )


def add_endpoint_url(parser: argparse.ArgumentParser, *, is_repeated: bool = False) -> None:
    parser.add_argument(
        "--endpoint-url",
        type=endpoint_of,
        default=argparse.SUPPRESS if is_repeated else default_endpoint(),
        metavar="URL",
        help=ENDPOINT_HELP,
    )
