"""`stator recover`: asks a gateway, or coordinates the recovery itself if none can be used."""

from __future__ import annotations

import asyncio
import logging
import os
import random
import socket
import sys
import time
from contextlib import suppress
from functools import partial

from stator_core.errors import DynamoDBError
from stator_core.json_types import Json
from stator_node.cli.endpoint import OWN_REGION, Endpoint, Refused, Unanswered
from stator_node.cli.quorum_recovery.arguments import RecoverSettings
from stator_node.cli.quorum_recovery.dialogue import converse
from stator_node.clock import SystemClock
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.quorum_recovery.coordinator import Coordinator
from stator_node.engine.transport.frame_format import Hello
from stator_node.engine.transport.links import Links
from stator_node.engine.transport.seeds import Seeds
from stator_node.engine.transport.tls_files import TlsRefused, for_connecting
from stator_node.processes import cluster_file

SUPERVISOR_SECONDS = 20.0
LOOK_SECONDS = 1.0
WITHOUT_GATEWAY = "If no gateway serves, use --folder, or --seeds with --cluster-id."


def run(settings: RecoverSettings) -> int:
    """Returns the exit code."""
    logging.disable(logging.ERROR)  # The plan names the nodes that do not answer.
    try:
        ask = partial(_ask_and_wait, settings)
        converse(ask, settings.confirm, settings.output, sys.stdin, sys.stdout)
    except (Refused, cluster_file.ClusterFileRefused, TlsRefused) as error:
        print(f"stator: {error}", file=sys.stderr)
        return 1
    finally:
        logging.disable(logging.NOTSET)
    return 0


def _ask_and_wait(settings: RecoverSettings, plan_id: str | None) -> Json:
    """Ask, and after a recovery wait a while for the next supervisor."""
    answer = _ask(settings, plan_id)
    deadline = time.monotonic() + SUPERVISOR_SECONDS
    while answer.get("State") == "AWAITING_SUPERVISOR" and time.monotonic() < deadline:
        time.sleep(LOOK_SECONDS)
        with suppress(Refused):  # `stator local` closes its ports while its supervisor restarts.
            answer["State"] = _ask(settings, None).get("LastRecovery", answer)["State"]
    return answer


def _ask(settings: RecoverSettings, plan_id: str | None) -> Json:
    if settings.folder or settings.seeds:
        return asyncio.run(_coordinate(settings, plan_id))
    endpoint = Endpoint(settings.endpoint_url, {**OWN_REGION, **os.environ})
    members = {"AcceptEmpty": settings.accept_empty}
    try:
        if plan_id is None:
            return endpoint.call("StatorDescribeQuorumLoss", members)
        return endpoint.call("StatorRecoverQuorum", {"PlanId": plan_id, **members})
    except Unanswered as error:
        raise Refused(f"{error}\nIt is safe to repeat the command. {WITHOUT_GATEWAY}") from None


async def _coordinate(settings: RecoverSettings, plan_id: str | None) -> Json:
    cluster_id, seeds, tls = settings.cluster_id or "", settings.seeds, settings.tls
    if settings.folder is not None:
        content = cluster_file.read(settings.folder / "control")
        cluster_id, tls = content.cluster_id, content.tls
        seeds = tuple((each.host, each.port) for each in content.nodes.values())
        if not seeds:
            raise Refused(f"{settings.folder} names no storage nodes: use --seeds and --cluster-id")
    hello, clock = Hello(cluster_id, f"command-{os.getpid()}", "gateway", ""), SystemClock()
    links = Links(hello, clock, random.random, tls=for_connecting(tls))
    view = ClusterView(links, clock, "")
    coordinator, accepts = Coordinator(view), settings.accept_empty
    try:
        pods = Seeds(seeds, hello, view.met, links.is_direct, lambda: links.tls, takes_latest=True)
        await pods.look()
        if plan_id is None:
            return await coordinator.describe(accepts_empty=accepts)
        user = settings.user or f"{os.environ.get('USER', os.getuid())}@{socket.gethostname()}"
        return await coordinator.recover(plan_id, user, accepts_empty=accepts, is_audited=False)
    except DynamoDBError as error:
        raise Refused(error.message or error.name()) from None
    finally:
        links.abort()
