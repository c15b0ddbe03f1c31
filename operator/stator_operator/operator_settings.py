"""The command line of `stator-operator`, as settings. No wiring here, no logic.

Called by `__main__.py`. What a pod knows of itself comes from its environment: POD_NAME and
POD_NAMESPACE; everything else is an option. Exit code 2: the arguments are wrong.
"""

from __future__ import annotations

import argparse
import re
from collections.abc import Mapping
from dataclasses import dataclass

from stator_operator.resources.pool_schema.monitoring import LOG_LEVELS
from stator_operator.resources.storage_pool import (
    SECRET_SPREAD_SECONDS,
    SETTLED_SECONDS,
    VOLUME_GROUP,
    PodSettings,
)

PORT = 8_080
LEASE_NAME = "stator-operator"
RESYNC_SECONDS = 60.0
WORKERS = 4
# A certificate of one day is renewed when eight hours are left.
SECRET_SPREAD_SECONDS_MAX = 14_400.0
_NAMESPACE = re.compile("[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?")


@dataclass(frozen=True, slots=True)
class OperatorSettings:
    """The operator's settings. `namespaces` are those that it serves, or None for all."""

    namespaces: tuple[str, ...] | None
    own_namespace: str
    identity: str
    lease_name: str
    port: int
    resync_seconds: float
    workers: int
    pods: PodSettings
    log_level: str = "info"
    allowed_stop: str = ""


def parse(arguments: list[str], environment: Mapping[str, str]) -> OperatorSettings:
    """Parse the command line. Exits with 2 and the reason if the arguments are wrong."""
    parser = _parser(environment)
    read = parser.parse_args(arguments)
    if not read.own_namespace:
        parser.error("--own-namespace, or POD_NAMESPACE in the environment, is needed")
    if not read.identity:
        parser.error("--identity, or POD_NAME in the environment, is needed")
    return OperatorSettings(
        namespaces=None if read.all_namespaces else tuple(dict.fromkeys(read.namespace)),
        own_namespace=read.own_namespace,
        identity=read.identity,
        lease_name=read.lease_name,
        port=read.port,
        resync_seconds=read.resync_seconds,
        workers=read.workers,
        pods=PodSettings(
            image=read.image,
            image_pull_policy=read.image_pull_policy,
            image_pull_secrets=tuple(read.image_pull_secret),
            group=read.volume_group,
            operator_namespace=read.own_namespace,
            metrics_namespaces=tuple(read.metrics_namespace),
            secret_spread_seconds=read.secret_spread_seconds,
            settled_seconds=read.settled_seconds,
        ),
        log_level=read.log_level,
        allowed_stop=read.allow_stop_for,
    )


def _parser(environment: Mapping[str, str]) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="stator-operator",
        description="Run the Kubernetes operator that reconciles StoragePools and Tables.",
        epilog="The Kubernetes API is found by the pod's ServiceAccount, or else by KUBECONFIG.",
        allow_abbrev=False,
    )
    served = parser.add_mutually_exclusive_group(required=True)
    served.add_argument(
        "--namespace",
        type=_namespace,
        action="append",
        metavar="NAME",
        help="serve the objects of this namespace; may be repeated",
    )
    served.add_argument(
        "--all-namespaces", action="store_true", help="serve the objects of all namespaces"
    )
    parser.add_argument(
        "--own-namespace",
        type=_namespace,
        default=environment.get("POD_NAMESPACE"),
        metavar="NAME",
        help="the namespace that the operator runs in, and has its Lease in (POD_NAMESPACE)",
    )
    parser.add_argument(
        "--identity",
        default=environment.get("POD_NAME"),
        metavar="NAME",
        help="this operator's unique name, as holder of the Lease (POD_NAME)",
    )
    parser.add_argument(
        "--lease-name", default=LEASE_NAME, metavar="NAME", help="the Lease's name (%(default)s)"
    )
    parser.add_argument(
        "--port",
        type=int,
        default=PORT,
        metavar="PORT",
        help="the port of /alive, /ready and /metrics (%(default)s)",
    )
    parser.add_argument(
        "--log-level",
        type=_log_level,
        default=environment.get("STATOR_LOG_LEVEL") or "info",
        metavar="LEVEL",
        help=f"one of {', '.join(LOG_LEVELS)} (STATOR_LOG_LEVEL, or info)",
    )
    parser.add_argument(
        "--resync-seconds",
        type=_positive,
        default=RESYNC_SECONDS,
        metavar="SECONDS",
        help="how often every object is reconciled even without a change (%(default)g)",
    )
    parser.add_argument(
        "--workers",
        type=int,
        default=WORKERS,
        choices=range(1, 65),
        metavar="COUNT",
        help="how many objects are reconciled concurrently (%(default)s)",
    )
    _add_pod_options(parser)
    return parser


def _add_pod_options(parser: argparse.ArgumentParser) -> None:
    pods = parser.add_argument_group("pods", "settings of all pods that the operator creates")
    pods.add_argument("--image", required=True, help="the pods' image, unless a pool names another")
    pods.add_argument(
        "--allow-stop-for",
        default="",
        metavar="RELEASE",
        help="stop all pods of a pool together, if its upgrade to this release needs that",
    )
    pods.add_argument(
        "--image-pull-policy", default="IfNotPresent", choices=("Always", "IfNotPresent", "Never")
    )
    pods.add_argument(
        "--image-pull-secret",
        action="append",
        default=[],
        metavar="NAME",
        help="an image pull Secret; may be repeated",
    )
    pods.add_argument(
        "--volume-group",
        type=_group,
        default=VOLUME_GROUP,
        metavar="GROUP",
        help="the group that owns volumes, or `none` if the cluster assigns one (%(default)s)",
    )
    pods.add_argument(
        "--metrics-namespace",
        type=_namespace,
        action="append",
        default=[],
        metavar="NAME",
        help="let the pods of this namespace read the metrics of all pools; may be repeated",
    )
    pods.add_argument(
        "--secret-spread-seconds",
        type=_spread,
        default=SECRET_SPREAD_SECONDS,
        metavar="SECONDS",
        help="how long a changed Secret may take to reach a pod; the steps of a CA rotation are"
        " this far apart (%(default)g)",
    )
    pods.add_argument(
        "--settled-seconds",
        type=_positive,
        default=SETTLED_SECONDS,
        metavar="SECONDS",
        help="how long all partitions must have had all replicas before the next pod is "
        "stopped (%(default)g)",
    )


def _log_level(text: str) -> str:
    if text.lower() not in LOG_LEVELS:
        levels = ", ".join(LOG_LEVELS)
        raise argparse.ArgumentTypeError(f"it, or STATOR_LOG_LEVEL, is one of {levels}, not {text}")
    return text.lower()


def _namespace(word: str) -> str:
    if not _NAMESPACE.fullmatch(word):
        raise argparse.ArgumentTypeError(f"{word!r} is no name of a namespace")
    return word


def _group(word: str) -> int | None:
    if word == "none":
        return None
    if not word.isdecimal() or int(word) == 0:
        raise argparse.ArgumentTypeError(f"{word!r} is neither a group's number nor `none`")
    return int(word)


def _spread(word: str) -> float:
    seconds = _positive(word)
    if seconds > SECRET_SPREAD_SECONDS_MAX:
        raise argparse.ArgumentTypeError(f"at most {SECRET_SPREAD_SECONDS_MAX:g} seconds")
    return seconds


def _positive(word: str) -> float:
    try:
        seconds = float(word)
    except ValueError:
        seconds = 0.0
    if not 0 < seconds < 86_400:
        raise argparse.ArgumentTypeError(f"{word!r} is no number of seconds up to a day")
    return seconds
