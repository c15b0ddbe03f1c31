"""What the archive keeps of `aws dax`, so that the restore of a pool brings it back.

By the keys of `records.py`: {"version": 1, "record": JSON}. Events are left out, and so are the
clusters of `Cache` objects that somebody wrote: applying those again brings them back.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Final

from stator_core.features.cache.clusters.changes import change
from stator_core.features.cache.clusters.records import CLUSTER, Cluster, Draft
from stator_core.features.cache.clusters.site import Site
from stator_core.features.cache.rules import cache_arn
from stator_core.json_types import Json

VERSION: Final = 1


def offered(draft: Draft) -> dict[str, Json]:
    """Return the records to archive. They leave out state that changes without a request."""
    kept = Draft({}, draft.now)
    kept.parameter_groups, kept.subnet_groups = draft.parameter_groups, draft.subnet_groups
    kept.clusters = {
        name: Cluster(
            *(name, it.arn, it.cluster_id, it.spec),
            *(it.parameter_group, it.subnet_group, it.settings, it.tags),
        )
        for name, it in draft.clusters.items()
        if not (it.is_declared or it.is_deleting)
    }
    return {key: {"version": VERSION, "record": it} for key, it in kept.changes().items()}


def restore(draft: Draft, site: Site, archived: Mapping[str, Json]) -> list[str]:
    """Add those whose names are free. Returns a sentence for each other that does not come back."""
    old = _draft_of(archived)
    left = [f"{key}: a later version wrote it" for key, it in archived.items() if not _is_known(it)]
    draft.parameter_groups = old.parameter_groups | draft.parameter_groups
    draft.subnet_groups = old.subnet_groups | draft.subnet_groups
    for name in sorted(old.clusters.keys() - draft.clusters.keys()):
        if draft.clusters and not site.has_operator:
            left.append(f"cluster/{name}: without an operator there is one cluster at a time")
            continue
        arn = cache_arn(site.region, site.account, name)
        change(draft, site, replace(old.clusters[name], arn=arn))
        draft.note(CLUSTER, name, "Cluster restored")
    return left


def counts(archived: Mapping[str, Json]) -> dict[str, int]:
    old = _draft_of(archived)
    nouns = {
        "cache clusters": len(old.clusters),
        "parameter groups": len(old.parameter_groups),
        "subnet groups": len(old.subnet_groups),
    }
    return {noun: count for noun, count in nouns.items() if count}


def _is_known(archived: Json) -> bool:
    return archived.get("version") == VERSION


def _draft_of(archived: Mapping[str, Json]) -> Draft:
    return Draft({key: it["record"] for key, it in archived.items() if _is_known(it)}, 0.0)
