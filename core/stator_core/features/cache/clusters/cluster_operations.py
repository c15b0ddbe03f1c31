"""The operations on clusters and their tags. Each takes checked members and raises ServiceError.

Invariant: no request takes the clusters past the quotas of `site.py`, whoever made the others.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from stator_core.errors import ValidationException
from stator_core.features.cache.clusters import group_operations as groups
from stator_core.features.cache.clusters.changes import change
from stator_core.features.cache.clusters.descriptions import described
from stator_core.features.cache.clusters.members import cluster_names, contradictory, invalid, page
from stator_core.features.cache.clusters.records import (
    CLUSTER,
    DEFAULT_PARAMETERS,
    DEFAULT_SUBNETS,
    Cluster,
    Draft,
    Spec,
)
from stator_core.features.cache.clusters.site import (
    CLUSTER_NODES_MAX,
    MEMORY_BYTES_MAX,
    MIB,
    NODES_MAX,
    Site,
    memory_of,
)
from stator_core.features.cache.rules import cache_arn, is_cache_name
from stator_core.json_types import Json
from stator_core.limits import TAGS_PER_RESOURCE_MAX
from stator_core.requests.tables.tags import tags_of
from stator_core.services import ServiceError

_KEPT: Final = (
    *("Description", "NodeType", "IamRoleArn", "NetworkType"),
    *("PreferredMaintenanceWindow", "NotificationTopicArn", "NotificationTopicStatus"),
)


def _create(draft: Draft, site: Site, asked: Json) -> Json:
    name = asked["ClusterName"]
    _check_new(draft, site, name)
    nodes, zones = asked["ReplicationFactor"], asked.get("AvailabilityZones", [])
    if zones and len(zones) != nodes:
        raise contradictory("AvailabilityZones must have as many members as ReplicationFactor.")
    parameters = groups.parameter_group(draft, asked.get("ParameterGroupName", DEFAULT_PARAMETERS))
    subnets = groups.subnet_group(draft, asked.get("SubnetGroupName", DEFAULT_SUBNETS))
    memory, times = memory_of(asked["NodeType"]), groups.times_to_live(parameters)
    spec = Spec(
        nodes, memory, times["item_ttl_millis"], times["query_ttl_millis"], _is_tls(site, asked)
    )
    _check_quotas(draft, site, name, spec)
    is_encrypted = bool(asked.get("SSESpecification", {}).get("Enabled"))
    cluster = Cluster(
        name,
        cache_arn(site.region, site.account, name),
        f"{draft.now:.6f}",
        spec,
        parameters.name,
        subnets.name,
        _settings(asked) | {"SSEEnabled": is_encrypted},
        _tags({}, asked.get("Tags")),
    )
    draft.note(CLUSTER, name, "Cluster created")
    return {"Cluster": described(change(draft, site, cluster, zones), site)}


def _check_new(draft: Draft, site: Site, name: str) -> None:
    if not is_cache_name(name):
        raise invalid(
            "ClusterName has 1 to 20 letters, digits and single hyphens, with a letter first and no"
            " hyphen last."
        )
    if site.refusal:  # Not an invalid value: Terraform's provider would try that again.
        raise ServiceError("InsufficientClusterCapacityFault", site.refusal)
    if name in draft.clusters:
        raise ServiceError("ClusterAlreadyExistsFault", f"Cluster {name} already exists.")
    if name in site.taken:
        text = f"Another pool of this namespace has the Cache {name}."
        raise ServiceError("ClusterAlreadyExistsFault", text)
    if site.port is not None and draft.clusters:
        text = (
            f"This process has one DAX port, and cluster {min(draft.clusters)} stands for it."
            " Delete that one first."
        )
        raise ServiceError("ClusterQuotaForCustomerExceededFault", text)


def _is_tls(site: Site, asked: Json) -> bool:
    wanted = asked.get("ClusterEndpointEncryptionType")
    if site.port is None:
        return wanted == "TLS"
    if wanted is not None and (wanted == "TLS") != site.port.is_tls:
        flag = "without" if site.port.is_tls else "with"
        raise contradictory(f"For {wanted}, start Stator {flag} --https-certificate.")
    return site.port.is_tls


def _check_quotas(draft: Draft, site: Site, name: str, spec: Spec) -> None:
    if spec.nodes < 1:
        raise invalid("A cluster has one node at least.")
    if spec.nodes > CLUSTER_NODES_MAX:
        text = f"A cluster has at most {CLUSTER_NODES_MAX} nodes."
        raise ServiceError("NodeQuotaForClusterExceededFault", text)
    specs = [spec, *(it.spec for it in draft.clusters.values() if it.name != name)]
    if sum(it.nodes for it in specs) > NODES_MAX:
        text = f"All clusters together have at most {NODES_MAX} nodes."
        raise ServiceError("NodeQuotaForCustomerExceededFault", text)
    memory = sum(it.nodes * it.memory_bytes for it in specs)
    if site.has_operator and memory > MEMORY_BYTES_MAX:
        text = (
            f"All nodes together have at most {MEMORY_BYTES_MAX // MIB} MiB, and would have"
            f" {memory // MIB}. Ask for less, or write the Cache object with kubectl."
        )
        raise ServiceError("InsufficientClusterCapacityFault", text)


def _describe(draft: Draft, site: Site, asked: Json) -> Json:
    names, more = page(asked.get("ClusterNames") or draft.clusters, asked)
    return {"Clusters": [described(_named(draft, name), site) for name in names]} | more


def _update(draft: Draft, site: Site, asked: Json) -> Json:
    old = _changeable(draft, asked)
    cluster = draft.clusters[old.name] = replace(old, settings=old.settings | _settings(asked))
    if "ParameterGroupName" in asked:
        group = groups.parameter_group(draft, asked["ParameterGroupName"])
        cluster = replace(cluster, parameter_group=group.name)
        cluster = change(draft, site, cluster, (), **groups.times_to_live(group))
    draft.note(CLUSTER, cluster.name, "Cluster updated")
    return {"Cluster": described(cluster, site)}


def _delete(draft: Draft, site: Site, asked: Json) -> Json:
    old = _named(draft, asked["ClusterName"])
    cluster = draft.clusters[old.name] = replace(old, is_deleting=True)
    if not site.has_operator:
        del draft.clusters[old.name]
        draft.note(CLUSTER, old.name, "Cluster deleted")
    return {"Cluster": described(cluster, site)}


def _increase(draft: Draft, site: Site, asked: Json) -> Json:
    cluster, nodes = _changeable(draft, asked), asked["NewReplicationFactor"]
    if nodes <= cluster.spec.nodes:
        raise invalid(f"NewReplicationFactor must be more than {cluster.spec.nodes}.")
    _check_quotas(draft, site, cluster.name, replace(cluster.spec, nodes=nodes))
    draft.note(CLUSTER, cluster.name, f"Replication factor increased to {nodes}")
    changed = change(draft, site, cluster, asked.get("AvailabilityZones", ()), nodes=nodes)
    return {"Cluster": described(changed, site)}


def _decrease(draft: Draft, site: Site, asked: Json) -> Json:
    cluster, nodes = _changeable(draft, asked), asked["NewReplicationFactor"]
    if not 0 < nodes < cluster.spec.nodes:
        raise invalid(f"NewReplicationFactor must be at least 1, and under {cluster.spec.nodes}.")
    fewer = cluster.spec.nodes - nodes
    named = [_node(cluster, each) for each in dict.fromkeys(asked.get("NodeIdsToRemove", ()))]
    if len(named) > fewer:
        raise contradictory(f"NodeIdsToRemove has more than the {fewer} nodes that go.")
    in_zones = (it.node_id for it in cluster.nodes if it.zone in asked.get("AvailabilityZones", ()))
    going = [it for it in dict.fromkeys((*named, *in_zones)) if it not in cluster.removing]
    cluster = replace(cluster, removing=[*cluster.removing, *going[:fewer]])
    draft.note(CLUSTER, cluster.name, f"Replication factor decreased to {nodes}")
    return {"Cluster": described(change(draft, site, cluster, nodes=nodes), site)}


def _reboot(draft: Draft, site: Site, asked: Json) -> Json:
    """Reboot a node. Only one may reboot at a time, so that the others keep serving."""
    cluster = _changeable(draft, asked)
    node = _node(cluster, asked["NodeId"])
    if cluster.status != "available":
        raise _busy(cluster)
    draft.note(CLUSTER, cluster.name, f"Node {node} rebooted")
    return {"Cluster": described(change(draft, site, replace(cluster, rebooting=[node])), site)}


def _tag(draft: Draft, _: Site, asked: Json) -> Json:
    cluster = _changeable(draft, asked)
    return _with_tags(draft, cluster, _tags(cluster.tags, asked["Tags"]))


def _untag(draft: Draft, _: Site, asked: Json) -> Json:
    cluster, keys = _changeable(draft, asked), asked["TagKeys"]
    if missing := [key for key in keys if key not in cluster.tags]:
        raise ServiceError("TagNotFoundFault", f"Cluster {cluster.name} has no tag {missing[0]}.")
    return _with_tags(draft, cluster, {k: v for k, v in cluster.tags.items() if k not in keys})


def _list_tags(draft: Draft, _: Site, asked: Json) -> Json:
    cluster = _asked_for(draft, asked)
    return _with_tags(draft, cluster, cluster.tags)


def _tags(old: dict[str, str], given: list[Json | None] | None) -> dict[str, str]:
    too_many = ServiceError(
        "TagQuotaPerResourceExceeded", f"A cluster has at most {TAGS_PER_RESOURCE_MAX} tags."
    )
    if len(given or ()) > TAGS_PER_RESOURCE_MAX:
        raise too_many
    try:
        tags = old | dict(tags_of(given))
    except ValidationException as error:
        raise invalid(error.message or "") from None
    if len(tags) > TAGS_PER_RESOURCE_MAX:
        raise too_many
    return tags


def _with_tags(draft: Draft, cluster: Cluster, tags: dict[str, str]) -> Json:
    draft.clusters[cluster.name] = replace(cluster, tags=tags)
    return {"Tags": [{"Key": key, "Value": value} for key, value in sorted(tags.items())]}


def _settings(asked: Json) -> Json:
    if asked.get("SecurityGroupIds"):
        raise invalid(
            "Stator has no security groups, so these would keep nobody out. Leave SecurityGroupIds"
            " out, and guard the cache with access keys and policies."
        )
    return {name: asked[name] for name in _KEPT if name in asked}


def _named(draft: Draft, name: str) -> Cluster:
    if name not in draft.clusters:
        raise ServiceError("ClusterNotFoundFault", f"Cluster {name} not found.")
    return draft.clusters[name]


def _asked_for(draft: Draft, asked: Json) -> Cluster:
    """Return the cluster that a request names. An ARN of another Region or account names none."""
    [name] = cluster_names(asked)
    cluster = _named(draft, name)
    if asked.get("ResourceName", cluster.arn).split(":")[3:5] != cluster.arn.split(":")[3:5]:
        raise ServiceError("ClusterNotFoundFault", f"Cluster {asked['ResourceName']} not found.")
    return cluster


def _changeable(draft: Draft, asked: Json) -> Cluster:
    cluster = _asked_for(draft, asked)
    if cluster.is_deleting:
        raise _busy(cluster)
    return cluster


def _busy(cluster: Cluster) -> ServiceError:
    return ServiceError("InvalidClusterStateFault", f"Cluster {cluster.name} is {cluster.status}.")


def _node(cluster: Cluster, node_id: str) -> str:
    if all(it.node_id != node_id for it in cluster.nodes):
        raise ServiceError("NodeNotFoundFault", f"Cluster {cluster.name} has no node {node_id}.")
    return node_id


OPERATIONS: Final[dict[str, groups.Operation]] = {
    "CreateCluster": _create,
    "DescribeClusters": _describe,
    "UpdateCluster": _update,
    "DeleteCluster": _delete,
    "IncreaseReplicationFactor": _increase,
    "DecreaseReplicationFactor": _decrease,
    "RebootNode": _reboot,
    "TagResource": _tag,
    "UntagResource": _untag,
    "ListTags": _list_tags,
}
