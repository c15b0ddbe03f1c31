"""The flags that several commands have. Those of one feature are in its own `flags.py`.

Called by `arguments.py`. A wrong value ends in argparse's usage and exit code 2.
"""

from __future__ import annotations

import argparse
import os
from pathlib import Path
from typing import Final

from stator_core.features.capacity.strict.rules import EASY
from stator_core.model.tables.arn import DEFAULT_REGION
from stator_node.api.certificate_files import CertificateFiles
from stator_node.api.http.cors import origins_of
from stator_node.engine.storage.memory_budget import DEFAULT_BYTES, MIB, PROCESS_BYTES
from stator_node.engine.transport.tls_files import TlsFiles
from stator_node.roles import topics
from stator_node.roles.flag_values import port_of, seconds_of, seeds_of, size_of
from stator_node.roles.topics import add_port, group
from stator_node.telemetry.log_level import DEFAULT_LEVEL, LEVEL_VARIABLE, LEVELS
from stator_node.telemetry.settings import (
    SLOW_REQUEST_SECONDS,
    SLOW_REQUEST_VARIABLE,
    TRACE_SAMPLE_RATIO,
    TelemetrySettings,
    attributes_of,
    settings_of,
)

# The flags that have no field of their own: a function below makes one setting of several.
COMBINED: Final = (
    *("https_certificate", "https_key", "otlp_endpoint", "trace_sample_ratio", "log_level"),
    *("tls_certificate", "tls_key", "tls_authority", "tls_peer_name", "slow_request_seconds"),
)


def add_host(parser: argparse.ArgumentParser) -> None:
    group(parser, topics.CLIENTS).add_argument(
        "--host",
        type=lambda text: text.removeprefix("[").removesuffix("]"),
        default="127.0.0.1",
        help="the address to listen on; 127.0.0.1, ::1, 0.0.0.0 and :: each serve both IPv4 and "
        "IPv6 (127.0.0.1)",
    )


def add_client_servers(parser: argparse.ArgumentParser) -> None:
    add_host(parser)
    add_port(parser, topics.CLIENTS, "--port", "HTTP port, 0 for any (8000)", default=8000)
    add_port(parser, topics.CLIENTS, "--grpc-port", "gRPC port, 0 for any (8001)", default=8001)
    group(parser, topics.ACCESS).add_argument(
        "--access-keys",
        type=Path,
        help="a file of `access_key_id secret_access_key` lines. Without it or "
        "STATOR_ACCESS_KEYS, any key is accepted and signatures are not verified",
    )
    group(parser, topics.CLIENTS).add_argument(
        "--https-certificate",
        type=Path,
        metavar="FILE",
        help="the server's certificate, in PEM; HTTP and gRPC then take only TLS. Replaced files "
        "are reloaded",
    )
    group(parser, topics.CLIENTS).add_argument(
        "--https-key",
        type=Path,
        metavar="FILE",
        help="the certificate's private key, without a password",
    )
    group(parser, topics.CLIENTS).add_argument(
        "--region",
        default=DEFAULT_REGION,
        help="the Region in ARNs if a request names none (us-east-1)",
    )
    add_account(parser)
    group(parser, topics.CLIENTS).add_argument(
        "--deduplicate-retries",
        action="store_true",
        help="apply a write only once, however often an SDK retries it; makes every write slower",
    )
    group(parser, topics.CLIENTS).add_argument(
        "--cors-origins",
        type=_origins,
        metavar="LIST",
        help="the origins of web pages that may call the API, separated by commas; `localhost` "
        "allows every loopback origin, and `none` allows no page (localhost,file:// without "
        "access keys or with --test-clock; otherwise *)",
    )


def _origins(text: str) -> tuple[str, ...]:
    try:
        return origins_of(text)
    except ValueError as error:
        raise argparse.ArgumentTypeError(str(error)) from None


def https_of(
    parser: argparse.ArgumentParser, parsed: argparse.Namespace
) -> CertificateFiles | None:
    """Both files or none."""
    certificate, key = parsed.https_certificate, parsed.https_key
    if (certificate is None) != (key is None):
        parser.error("--https-certificate and --https-key go together")
    return None if certificate is None else CertificateFiles(certificate.absolute(), key.absolute())


def add_tls(parser: argparse.ArgumentParser, when: str) -> None:
    group(parser, topics.CLUSTER).add_argument(
        "--tls-certificate",
        type=Path,
        metavar="FILE",
        help=f"{when}the certificate for mutual TLS between pods, in PEM; each peer must then show "
        "one from --tls-authority. Replaced files are reloaded",
    )
    group(parser, topics.CLUSTER).add_argument(
        "--tls-key",
        type=Path,
        metavar="FILE",
        help="the certificate's private key, without a password",
    )
    group(parser, topics.CLUSTER).add_argument(
        "--tls-authority",
        type=Path,
        metavar="FILE",
        help="the certificates of the authority that signs the peers' certificates",
    )
    group(parser, topics.CLUSTER).add_argument(
        "--tls-peer-name",
        metavar="NAME",
        help="the DNS name that every peer's certificate must have; without it, any "
        "certificate from the authority is accepted",
    )


def tls_of(parser: argparse.ArgumentParser, parsed: argparse.Namespace) -> TlsFiles | None:
    """All three files or none."""
    paths = (parsed.tls_certificate, parsed.tls_key, parsed.tls_authority)
    if any(path is None for path in paths):
        if any(path is not None for path in paths):
            parser.error("--tls-certificate, --tls-key and --tls-authority go together")
        if parsed.tls_peer_name is not None:
            parser.error("--tls-peer-name needs --tls-certificate, --tls-key and --tls-authority")
        return None
    certificate, key, authority = (path.absolute() for path in paths)
    return TlsFiles(certificate, key, authority, parsed.tls_peer_name)


def add_telemetry(parser: argparse.ArgumentParser) -> None:
    telemetry = group(parser, topics.MONITORING)
    telemetry.add_argument(
        "--log-level",
        metavar="LEVEL",
        help=f"one of {', '.join(LEVELS)}; `stator log-level` changes it for a while "
        f"({LEVEL_VARIABLE}, or {DEFAULT_LEVEL})",
    )
    telemetry.add_argument(
        "--otlp-endpoint",
        metavar="URL",
        help="the collector that telemetry is pushed to, such as http://collector:4318 (none)",
    )
    telemetry.add_argument(
        "--trace-sample-ratio",
        metavar="RATIO",
        help=f"the share of requests that are traced, from 0 to 1 ({TRACE_SAMPLE_RATIO})",
    )
    telemetry.add_argument(
        "--slow-request-seconds",
        metavar="SECONDS",
        help="log each request that takes this long, and where its time went; 0 logs none "
        f"({SLOW_REQUEST_VARIABLE}, or {SLOW_REQUEST_SECONDS})",
    )


def telemetry_of(parser: argparse.ArgumentParser, parsed: argparse.Namespace) -> TelemetrySettings:
    given = vars(parsed)
    attributes = attributes_of(parsed.command, given.get("cluster_id", ""), given.get("zone", ""))
    try:
        return settings_of(
            parsed.otlp_endpoint,
            parsed.trace_sample_ratio,
            attributes,
            os.environ,
            parsed.slow_request_seconds,
            parsed.log_level,
        )
    except ValueError as error:
        parser.error(str(error))


def add_account(parser: argparse.ArgumentParser) -> None:
    group(parser, topics.CLIENTS).add_argument(
        "--account",
        type=_account,
        default="111122223333",
        help="the account number in ARNs (111122223333)",
    )


def add_memory(
    parser: argparse.ArgumentParser, purpose: str = "size the cache and write buffers for"
) -> None:
    group(parser, topics.DATA).add_argument(
        "--memory",
        type=lambda text: size_of(text, PROCESS_BYTES),
        metavar="SIZE",
        help=f"{purpose} this much memory, such as 512Mi or 4Gi (the "
        f"container's limit, at most {DEFAULT_BYTES // MIB}Mi a process)",
    )


def add_disk_reserve(parser: argparse.ArgumentParser) -> None:
    group(parser, topics.DATA).add_argument(
        "--disk-reserve",
        type=lambda text: 0 if text == "0" else size_of(text, MIB, "a disk"),
        metavar="SIZE",
        help="refuse writes that add data when the disk has less than this free, such as 2Gi; 0 "
        "turns that off (the database's size, between 256Mi and 1Gi, and at most a quarter "
        "of the volume)",
    )


def add_ttl_round_seconds(parser: argparse.ArgumentParser) -> None:
    group(parser, topics.TIMING).add_argument(
        "--ttl-round-seconds",
        type=seconds_of,
        default=5.0,
        help="the time between two searches for expired items (5.0)",
    )


def add_link_compression(parser: argparse.ArgumentParser) -> None:
    group(parser, topics.CLUSTER).add_argument(
        "--link-compression",
        type=_is_on,
        metavar="on|off",
        default=os.environ.get("STATOR_LINK_COMPRESSION") or "on",
        help="compress items between zones and Regions, if the other end does too "
        "(STATOR_LINK_COMPRESSION, or on)",
    )


def _is_on(text: str) -> bool:
    if text not in ("on", "off"):
        raise argparse.ArgumentTypeError(f"{text!r} must be on or off")
    return text == "on"


def add_pool_key(parser: argparse.ArgumentParser) -> None:
    group(parser, topics.ACCESS).add_argument(
        "--pool-key",
        type=Path,
        metavar="FILE",
        default=os.environ.get("STATOR_POOL_KEY_FILE") or None,
        help="encrypt users' secrets with this file's keys, so that storage nodes cannot read "
        "them: 32 bytes each, one a line, the newest first. All supervisors and gateways "
        "need it (STATOR_POOL_KEY_FILE)",
    )


def add_table_delay_seconds(parser: argparse.ArgumentParser) -> None:
    group(parser, topics.TIMING).add_argument(
        "--table-delay-seconds",
        type=float,
        default=EASY.table_delay_seconds,
        help="the least time that a table stays CREATING, UPDATING or DELETING (0.02; 0 in a "
        "single process). With 0, an answer waits until its change is done",
    )


def add_cluster_id(parser: argparse.ArgumentParser) -> None:
    group(parser, topics.CLUSTER).add_argument(
        "--cluster-id", required=True, help="the name of the cluster that this process belongs to"
    )


def add_health_port(parser: argparse.ArgumentParser, *, required: bool) -> None:
    group(parser, topics.CLUSTER).add_argument(
        "--health-port",
        type=port_of,
        required=required,
        help="HTTP port, at --host and loopback, for the kubelet's probes /started, /alive and "
        "/ready, for /metrics and for draining",
    )


def add_seeds(parser: argparse.ArgumentParser, *, required: bool) -> None:
    group(parser, topics.CLUSTER).add_argument(
        "--seeds",
        type=seeds_of,
        required=required,
        default=(),
        metavar="HOST:PORT,...",
        help="where to find all storage pods; every address of each host is tried",
    )


def _account(text: str) -> str:
    if len(text) != 12 or not text.isdecimal():
        raise argparse.ArgumentTypeError(f"{text} is not an account: twelve digits")
    return text
