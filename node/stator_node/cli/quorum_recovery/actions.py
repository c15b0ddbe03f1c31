"""`stator recover`: asks a gateway, or coordinates the recovery itself if none can be used."""

from __future__ import annotations

import asyncio
import logging
import os
import socket
import sys
from contextlib import closing
from functools import partial

from stator_core.errors import DynamoDBError
from stator_core.json_types import Json
from stator_node.cli.endpoint import OWN_REGION, Endpoint, Refused, Unanswered
from stator_node.cli.quorum_recovery.arguments import RecoverSettings
from stator_node.cli.quorum_recovery.dialogue import converse
from stator_node.engine.transport.tls_files import TlsRefused, for_connecting
from stator_node.features.quorum_recovery.coordinator import Consent, Coordinator
from stator_node.features.quorum_recovery.reach import Pool
from stator_node.processes import cluster_file

WITHOUT_GATEWAY = "If no gateway serves, use --folder, or --seeds with --cluster-id."


def run(settings: RecoverSettings) -> int:
    """Returns the exit code."""
    logging.disable(logging.ERROR)  # The plan names the nodes that do not answer.
    try:
        converse(partial(_ask, settings), settings, sys.stdin, sys.stdout)
    except (Refused, cluster_file.ClusterFileRefused, TlsRefused) as error:
        print(f"stator: {error}", file=sys.stderr)
        return 1
    finally:
        logging.disable(logging.NOTSET)
    return 0


def _ask(settings: RecoverSettings, plan_id: str | None, wish: str | None) -> Json:
    if settings.folder or settings.seeds:
        return asyncio.run(_coordinate(settings, plan_id, wish))
    endpoint = Endpoint(settings.endpoint_url, {**OWN_REGION, **os.environ})
    members: Json = {
        "AcceptEmpty": settings.accept_empty,
        "AcceptOutdated": settings.accept_outdated,
    } | ({"Action": wish} if wish else {})
    try:
        if plan_id is None:
            return endpoint.call("StatorDescribeQuorumLoss", members)
        return endpoint.call("StatorRecoverQuorum", {"PlanId": plan_id, **members})
    except Unanswered as error:
        raise Refused(f"{error}\nIt is safe to repeat the command. {WITHOUT_GATEWAY}") from None


async def _coordinate(settings: RecoverSettings, plan_id: str | None, wish: str | None) -> Json:
    cluster_id, seeds, tls = settings.cluster_id or "", list(settings.seeds), settings.tls
    if settings.folder is not None:
        content = cluster_file.read(settings.folder / "control")
        cluster_id, seeds, tls = content.cluster_id, content.addresses(), content.tls
        if not seeds:
            raise Refused(f"{settings.folder} names no storage nodes: use --seeds and --cluster-id")
    context, consent = for_connecting(tls), Consent(settings.accept_empty, settings.accept_outdated)
    user = settings.user or f"{os.environ.get('USER', os.getuid())}@{socket.gethostname()}"
    try:
        with closing(Coordinator(Pool(cluster_id, lambda: context, lambda: seeds))) as coordinator:
            if plan_id is None:
                return await coordinator.describe(consent)
            return await coordinator.act(plan_id, wish, user, consent, is_audited=False)
    except DynamoDBError as error:
        raise Refused(error.message or error.name()) from None
