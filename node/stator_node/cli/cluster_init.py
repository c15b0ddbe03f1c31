"""Runs `stator cluster init`, which gives a pool of separate processes its birth.

It speaks to the storage nodes, so it needs no supervisor. The exit code is 1 if no pool is born.
"""

from __future__ import annotations

import asyncio
import json
import logging
import sys
from typing import Final

from stator_core.engine.system_partition.birth import Birth
from stator_node import machine
from stator_node.cli.settings import InitSettings
from stator_node.engine.cluster_client.view import LOOK_SECONDS, ClusterView
from stator_node.engine.system_partition import giving_birth
from stator_node.engine.system_partition.giving_birth import AlreadyBorn, BirthRefused
from stator_node.engine.transport.frame_format import Hello
from stator_node.engine.transport.links import Links
from stator_node.engine.transport.seeds import Seeds
from stator_node.engine.transport.tls_files import TlsRefused, for_connecting

NODES_SECONDS_MAX: Final = 30.0  # Nodes that were started just before need a while to listen.


def run(settings: InitSettings) -> int:
    logging.basicConfig(format="stator: %(message)s")  # Such as a node's refusal of the HELLO.
    try:
        birth = asyncio.run(initialize(settings))
    except (BirthRefused, TlsRefused) as error:
        print(f"stator: {error}", file=sys.stderr)
        return 1
    if settings.output == "json":
        print(json.dumps({"incarnation": birth.incarnation, "nodes": birth.node_ids}, indent=2))
    else:
        print(f"Cluster {settings.cluster_id} is born, with incarnation {birth.incarnation}.")
    return 0


async def initialize(settings: InitSettings) -> Birth:
    """Wait for the nodes, and give the birth. Raises BirthRefused, TlsRefused."""
    hello = Hello(settings.cluster_id, f"init-{machine.new_uuid().hex[:8]}", "gateway", "")
    clock = machine.clock()
    links = Links(hello, clock, machine.chance().random, tls=for_connecting(settings.tls))
    view = ClusterView(links, clock, "")
    seeds = Seeds(
        settings.seeds, hello, view.met, links.is_direct, lambda: links.tls, takes_latest=True
    )
    deadline = clock.monotonic() + NODES_SECONDS_MAX
    try:
        while True:
            await seeds.look()
            await view.poll()
            try:
                birth = giving_birth.new_birth(view, seeds.unanswered)
                break
            except BirthRefused as why:
                if isinstance(why, AlreadyBorn) or clock.monotonic() > deadline:
                    raise
            await asyncio.sleep(LOOK_SECONDS)
        await giving_birth.give(view, birth)
        return birth
    finally:
        links.abort()
