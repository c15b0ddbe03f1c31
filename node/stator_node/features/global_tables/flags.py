"""The flags that make a process part of a Region. A wrong value ends in usage and exit code 2."""

from __future__ import annotations

import argparse
import re
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from stator_node.engine.transport.tls_files import is_loopback
from stator_node.features import Flags
from stator_node.roles import topics
from stator_node.roles.settings import RegionSettings
from stator_node.roles.topics import add_port, group

if TYPE_CHECKING:
    from stator_node.engine.transport.links import Address

FLAGS = ("own_region", "regions", "region_port", "region_tls")
PORT = 8002


def _add_to_local(parser: argparse.ArgumentParser) -> None:
    _add_regions(parser, "; --region says which of them this is")
    _add_tls(parser)


def _add_to_node(parser: argparse.ArgumentParser) -> None:
    group(parser, topics.GLOBAL_TABLES).add_argument(
        "--own-region", metavar="NAME", help="the name of this cluster's Region"
    )
    _add_tls(parser)


def _add_to_supervisor(parser: argparse.ArgumentParser) -> None:
    _add_to_node(parser)
    _add_regions(parser)


def _add_to_gateway(parser: argparse.ArgumentParser) -> None:
    _add_to_supervisor(parser)
    add_port(parser, topics.GLOBAL_TABLES, "--region-port", f"port for other Regions ({PORT})")


def _add_regions(parser: argparse.ArgumentParser, more_help: str = "") -> None:
    group(parser, topics.GLOBAL_TABLES).add_argument(
        "--regions",
        type=endpoints_of,
        metavar="NAME=HOST:PORT,...",
        help=f"the address at which each Region listens for the other Regions{more_help}",
    )


def _add_tls(parser: argparse.ArgumentParser) -> None:
    group(parser, topics.GLOBAL_TABLES).add_argument(
        "--region-tls",
        type=Path,
        metavar="FOLDER",
        help="a directory with tls.crt (for the DNS name NAME.region.stator), tls.key and ca.crt; "
        "required for links beyond loopback. Replaced files are reloaded",
    )


def _of_local(parser: argparse.ArgumentParser, parsed: argparse.Namespace) -> RegionSettings | None:
    if parsed.regions is None:
        if parsed.region_tls is not None:
            parser.error("--region-tls needs --regions")
        return None
    if parsed.region not in parsed.regions:
        parser.error(f"--region must be one of --regions: {', '.join(parsed.regions)}")
    listens = _address(parsed.regions[parsed.region])
    return replace(_settings(parser, parsed, parsed.region, listens), own_flag="--region")


def _of_pod(parser: argparse.ArgumentParser, parsed: argparse.Namespace) -> RegionSettings | None:
    """Return a pod's settings for Regions. `--own-region` takes the place of `--region`."""
    if parsed.own_region is None:
        for flag in FLAGS:
            if getattr(parsed, flag, None) is not None:
                parser.error(f"--{flag.replace('_', '-')} needs --own-region")
        return None
    listens = None
    if "region" in parsed:
        parsed.region = parsed.own_region
    if "region_port" in parsed:
        from stator_node.engine.transport.links import Address

        listens = Address(parsed.host, PORT if parsed.region_port is None else parsed.region_port)
    return _settings(parser, parsed, parsed.own_region, listens)


def _settings(
    parser: argparse.ArgumentParser, parsed: argparse.Namespace, own: str, listens: Address | None
) -> RegionSettings:
    endpoints, tls = getattr(parsed, "regions", None) or {}, parsed.region_tls
    for name in (own, *endpoints):
        if not re.fullmatch(r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?", name):
            parser.error(f"{name!r} is no name of a Region: up to 63 of a-z, 0-9 and inner dashes")
    for address in (listens, *map(_address, endpoints.values())):
        if tls is None and address is not None and not is_loopback(address.host):
            parser.error(f"links between Regions need --region-tls: {address.host} is no loopback")
    return RegionSettings(own, endpoints, tls and tls.absolute(), listens)


def endpoints_of(text: str) -> dict[str, str]:
    endpoints: dict[str, str] = {}
    for each in text.split(","):
        name, _, endpoint = each.partition("=")
        try:
            _address(endpoint)
        except ValueError:
            raise argparse.ArgumentTypeError(f"{each!r} is no NAME=HOST:PORT") from None
        if name in endpoints or endpoint in endpoints.values():
            raise argparse.ArgumentTypeError(f"{each!r} repeats a name or an address")
        endpoints[name] = endpoint
    return endpoints


def _address(endpoint: str) -> Address:
    """Parse HOST:PORT.

    Raises ValueError. The transport is imported late, because most commands need none.
    """
    from stator_node.features.global_tables.links.protocol import address_of

    return address_of(endpoint)


BY_COMMAND = {
    "local": Flags(_add_to_local, _of_local),
    "node": Flags(_add_to_node, _of_pod),
    "supervisor": Flags(_add_to_supervisor, _of_pod),
    "gateway": Flags(_add_to_gateway, _of_pod),
}
