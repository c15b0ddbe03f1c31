"""The arguments of `stator console`, named in the table of `commands.py`."""

from __future__ import annotations

import argparse

from stator_node.roles.settings import ConsoleSettings


def add(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--endpoint", default="http://127.0.0.1:8000", metavar="URL")
    parser.add_argument("--region", default="us-east-1")
    parser.add_argument("--host", default="127.0.0.1")
    parser.add_argument("--port", type=int, default=8003)
    parser.add_argument("--allowed-host", action="append", default=[], metavar="NAME")


def settings(_: argparse.ArgumentParser, parsed: argparse.Namespace) -> ConsoleSettings:
    names = tuple(each.lower() for each in parsed.allowed_host)
    return ConsoleSettings(parsed.host, parsed.port, parsed.endpoint, parsed.region, names)
