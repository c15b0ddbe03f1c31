"""Keeps clusters and `Cache` objects alike: the operator reports objects, and gets changes.

The objects are the truth. A client's change stays on record until its object carries the change's
mark, which the operator writes together with it. So either side may die at any time, no change is
lost, and none is written again over a later edit.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace

from stator_core.features.cache.clusters.members import TEXT_CHARACTERS_MAX
from stator_core.features.cache.clusters.records import (
    CLUSTER,
    Cluster,
    Draft,
    Node,
    Spec,
)
from stator_core.features.cache.clusters.site import Site
from stator_core.features.cache.rules import cache_arn
from stator_core.json_types import Json
from stator_core.records import Record, to_json

MISSING = (
    "Its Cache object is missing since Kubernetes was restored: apply it, or delete the cluster"
)


@dataclass(frozen=True, slots=True)
class Report(Record):
    """The operator's report of one Cache object. `is_ready` means that all its nodes serve."""

    uid: str
    mark: str
    spec: Spec
    host: str
    nodes: list[Node]
    is_ready: bool


@dataclass(frozen=True, slots=True)
class Change:
    """A change that the operator must write into a Cache object.

    Without a `uid` the object must be created. `spec` has the members of a Spec to write.
    """

    name: str
    uid: str
    mark: str = ""
    spec: Json = field(default_factory=dict)
    removing: list[str] = field(default_factory=list)
    rebooting: list[str] = field(default_factory=list)
    is_deleting: bool = False


def follow(
    draft: Draft,
    site: Site,
    reports: Mapping[str, Report],
    problems: Mapping[str, str],
    kept: Collection[str] = (),
) -> list[Change]:
    """Update the clusters from the operator's reports, and return the changes for it to write.

    `reports` cover all objects of the pool, and `problems` say what holds clusters up.

    The objects of the `kept` clusters were lost or restored, and not deleted.
    """
    for name, cluster in list(draft.clusters.items()):
        report = reports.get(name)
        is_copy = report is not None and cluster.uid and name in kept
        if report is None and cluster.uid and name in kept and not cluster.is_deleting:
            draft.clusters[name] = replace(cluster, nodes=[], is_ready=False)
            problems = {**problems, name: MISSING}
        elif not is_copy and (end := _end(cluster, report, site)):
            del draft.clusters[name]
            draft.note(CLUSTER, name, end)
    for name, report in reports.items():
        if name not in draft.clusters:
            arn = cache_arn(site.region, site.account, name)
            draft.clusters[name] = Cluster(name, arn, report.uid, report.spec, is_declared=True)
            draft.note(CLUSTER, name, "Cluster created by its Cache object")
        old = draft.clusters[name]
        draft.clusters[name] = _following(old, report)
        _note_nodes(draft, old, draft.clusters[name])
    for name, cluster in draft.clusters.items():
        problem = problems.get(name, "")[:TEXT_CHARACTERS_MAX]
        if problem and problem != cluster.problem:
            draft.note(CLUSTER, name, problem)
        draft.clusters[name] = replace(cluster, problem=problem)
    return [_change(it) for it in draft.clusters.values() if it.is_deleting or _is_unwritten(it)]


def _end(cluster: Cluster, report: Report | None, site: Site) -> str | None:
    """Return the event's text if the cluster has ceased to exist, or else None."""
    if cluster.uid:
        return None if report and report.uid == cluster.uid else "Cluster deleted"
    if report is not None and _revision_in(report, cluster):
        return None
    if report is not None or cluster.name in site.taken:
        return "Cluster not created: another Cache object has taken its name"
    return "Cluster deleted" if cluster.is_deleting else None


def _revision_in(report: Report, cluster: Cluster) -> int:
    whose, _, revision = report.mark.rpartition("/")
    is_number = revision.isascii() and revision.isdecimal() and len(revision) < 10
    return int(revision) if whose == cluster.cluster_id and is_number else 0


def _is_unwritten(cluster: Cluster) -> bool:
    return cluster.written < cluster.revision


def _following(cluster: Cluster, report: Report) -> Cluster:
    written = max(cluster.written, _revision_in(report, cluster))
    cluster = replace(cluster, written=written, revision=max(cluster.revision, written))
    unwritten = cluster.unwritten if _is_unwritten(cluster) else []
    present = {it.node_id for it in report.nodes}
    # Kubernetes takes a node that is not ready before one that was named.
    is_shrunk = report.is_ready and not _is_unwritten(cluster)
    return replace(
        cluster,
        spec=replace(report.spec, **{name: getattr(cluster.spec, name) for name in unwritten}),
        unwritten=unwritten,
        removing=[] if is_shrunk else [it for it in cluster.removing if it in present],
        rebooting=[it for it in cluster.rebooting if it in present],
        uid=report.uid,
        host=report.host,
        nodes=report.nodes,
        is_ready=report.is_ready,
        was_ready=cluster.was_ready or report.is_ready,
    )


def _note_nodes(draft: Draft, old: Cluster, new: Cluster) -> None:
    before, after = ({it.node_id for it in each.nodes if it.is_ready} for each in (old, new))
    for node in sorted(before - after):
        draft.note(CLUSTER, new.name, f"Node {node} no longer serves")
    for node in sorted(after - before):
        draft.note(CLUSTER, new.name, f"Node {node} is available")


def _change(cluster: Cluster) -> Change:
    if cluster.is_deleting:
        return Change(cluster.name, cluster.uid, is_deleting=True)
    spec = {
        name: value
        for name, value in to_json(cluster.spec).items()
        if not cluster.uid or name in cluster.unwritten
    }
    mark = f"{cluster.cluster_id}/{cluster.revision}"
    return Change(cluster.name, cluster.uid, mark, spec, cluster.removing, cluster.rebooting)
