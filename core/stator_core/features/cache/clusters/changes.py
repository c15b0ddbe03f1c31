"""Carries a change of a cluster out: at once in one process, or else by a note for the operator."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from string import ascii_lowercase
from typing import Any, Final

from stator_core.features.cache.clusters.records import Cluster, Draft, Node
from stator_core.features.cache.clusters.site import Site

_ZONES: Final = "abc"


def change(
    draft: Draft, site: Site, cluster: Cluster, zones: Iterable[str] = (), **spec: Any
) -> Cluster:
    """Store the cluster with these members of its spec. `zones` are asked for its new nodes."""
    cluster = replace(cluster, spec=replace(cluster.spec, **spec))
    if site.has_operator:
        unwritten = sorted({*cluster.unwritten, *spec})
        cluster = replace(cluster, revision=cluster.revision + 1, unwritten=unwritten)
    else:
        nodes = _nodes(cluster, list(zones), site.region, draft.now)
        cluster = replace(cluster, nodes=nodes, removing=[], rebooting=[])
        cluster = replace(cluster, is_ready=True, was_ready=True)
    draft.clusters[cluster.name] = cluster
    return cluster


def _nodes(cluster: Cluster, zones: list[str], region: str, now: float) -> list[Node]:
    """Return as many nodes as the spec wants. All of them stand for the same port."""
    nodes = {it.node_id: it for it in cluster.nodes if it.node_id not in cluster.removing}
    for number, letter in enumerate(ascii_lowercase):
        name = f"{cluster.name}-{letter}"
        if name not in nodes and len(nodes) < cluster.spec.nodes:
            zone = zones.pop(0) if zones else region + _ZONES[number % len(_ZONES)]
            nodes[name] = Node(name, now, zone)
    return [nodes[name] for name in sorted(nodes)[: cluster.spec.nodes]]
