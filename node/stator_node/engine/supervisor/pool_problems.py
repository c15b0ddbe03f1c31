"""Gathers the problems of all processes of a pool, for status, operator, console and archive.

Invariant: nothing old is shown as current. What a silent node reported is left out. So is the
reason why a node ended, once it answers again or is given up.
"""

from __future__ import annotations

from collections.abc import Collection

from stator_core.exposition import Family
from stator_core.problems import PartProblem, family_of
from stator_node.engine.cluster_client.problem_notes import of_process
from stator_node.engine.cluster_client.view import ClusterView


def pool_problems(view: ClusterView, given_up: Collection[str] = ()) -> list[PartProblem]:
    """Return all problems, those of storage nodes first. Each part has each cause at most once."""
    reported = [
        PartProblem("storage", node.pod, node.zone, node.node_id, each.cause, each.detail)
        for node in view.fresh()
        for each in node.report.problems
    ]
    own = of_process(view.links.hello.sender_id, view.links.hello.zone, view.problems)
    found = {
        (each.part != "storage", each.headline, each.node_id): each
        for each in (*_noted(view, given_up), *reported, *own)
    }
    return [found[key] for key in sorted(found)]


def of_ended_nodes(view: ClusterView, given_up: Collection[str]) -> list[Family]:
    """Return the problems of ended nodes as metrics, because they cannot serve their own."""
    ended = {(each.cause, each.pod) for each in _noted(view, given_up) if each.node_id}
    samples = [({"cause": cause, "ended_pod": pod}, 1) for cause, pod in sorted(ended)]
    return [family_of(samples)] if samples else []


def _noted(view: ClusterView, given_up: Collection[str]) -> list[PartProblem]:
    fresh, by_process = view.fresh(), view.notes.report()
    for node in fresh:
        by_process |= node.report.notes
    by_process.pop(view.links.hello.sender_id, None)
    missed = view.nodes.keys() - {node.node_id for node in fresh} - set(given_up)
    noted = (PartProblem.from_json(each) for told in by_process.values() for each in told)
    return [each for each in noted if not each.node_id or each.node_id in missed]
