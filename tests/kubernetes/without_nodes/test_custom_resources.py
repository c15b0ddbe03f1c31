"""The custom resources in a real API server: what its schemas and CEL rules take and refuse."""

from __future__ import annotations

import copy
import json
from collections.abc import Iterator
from typing import Any

import pytest

import table_specs
from operators import define_resources
from resource_changes import CHANGES, NEW, Case, Object, own_storage, pool, rich_table, table
from stator_operator.kubernetes.kinds import kind_of
from table_specs import REFUSED, Refused
from testbed import api
from testbed.kubectl import Kubectl
from testbed.proxy import Proxy, proxy_of


@pytest.fixture(scope="module")
def kubectl(api_server: Any) -> Kubectl:
    """kubectl of a server that knows the resources."""
    made: Kubectl = api_server.kubectl
    define_resources(made)
    return made


@pytest.fixture
def namespace(kubectl: Kubectl) -> Iterator[str]:
    with kubectl.namespace() as name:
        yield name


@pytest.fixture(scope="module")
def shared_namespace(kubectl: Kubectl) -> Iterator[str]:
    with kubectl.namespace() as name:
        yield name


@pytest.fixture(scope="module")
def proxy(kubectl: Kubectl, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Proxy]:
    with proxy_of(kubectl, tmp_path_factory.mktemp("proxy")) as made:
        yield made


def put(proxy: Proxy, made: Object, namespace: str) -> None:
    """Create or replace an object, its status too where it has one."""
    path = kind_of(made).path(namespace, made["metadata"]["name"])
    stored = proxy.write("PATCH", path, made, force="true")
    if "status" in made:
        proxy.write("PUT", f"{path}/status", stored | {"status": made["status"]})


def try_new(proxy: Proxy, made: Object) -> None:
    proxy.write("POST", kind_of(made).path("default"), made, dryRun="All")


@pytest.mark.parametrize("case", NEW, ids=lambda each: each.name)
def test_a_new_object_is_taken_or_refused_with_the_reason(proxy: Proxy, case: Case) -> None:
    if case.words is None:
        try_new(proxy, case.changed())
        return
    try_new(proxy, case.start())
    with pytest.raises(api.Refused) as refusal:
        try_new(proxy, case.changed())
    assert case.words in str(refusal.value)


@pytest.mark.parametrize("refused", REFUSED, ids=lambda each: each.name)
def test_a_table_that_cannot_be_is_refused_with_the_reason(proxy: Proxy, refused: Refused) -> None:
    try_new(proxy, table(refused.start()))
    with pytest.raises(api.Refused) as refusal:
        try_new(proxy, table(refused.spec()))
    assert refused.words in str(refusal.value)


@pytest.mark.parametrize("case", CHANGES, ids=lambda each: each.name)
def test_a_change_is_taken_or_refused_with_the_reason(
    proxy: Proxy, shared_namespace: str, case: Case
) -> None:
    start, changed = case.start(), case.changed()
    start["metadata"]["name"] = changed["metadata"]["name"] = f"case-{CHANGES.index(case)}"
    put(proxy, start, shared_namespace)
    if case.words is None:
        put(proxy, changed, shared_namespace)
        return
    with pytest.raises(api.Refused) as refusal:
        put(proxy, changed, shared_namespace)
    assert case.words in str(refusal.value)


@pytest.mark.parametrize("has_vectors", [False, True])
def test_the_largest_table_is_not_too_dear_to_check(proxy: Proxy, has_vectors: bool) -> None:
    """Rules have a budget at every request too: what is allowed must fit in it."""
    spec = table_specs.with_indexes()
    spec["localSecondaryIndexes"], spec["globalSecondaryIndexes"] = [], []
    del spec["attributeDefinitions"][2:]
    for number in range(5 * has_vectors):  # They take all that a table may project.
        own = [f"v{number}-{each}".ljust(255, "x") for each in range(21)]
        roles = dict.fromkeys(own[1:], "INLINE_FILTER") | {own[1]: "HASH"}
        table_specs.define(spec, *roles)
        made = table_specs.vector_index(f"vector{number}", own[0], **roles)
        spec.setdefault("vectorIndexes", []).append(made)
    names = [f"a{number:03}".ljust(255, "x") for number in range(165)]
    table_specs.define(spec, *names)
    for number in range(5):
        keys = ("Artist", "HASH"), (names[number], "RANGE")
        spec["localSecondaryIndexes"].append(table_specs.index(f"local{number}", *keys))
    for number in range(20):
        own = names[5 + 8 * number : 13 + 8 * number]
        roles = ["HASH"] * 4 + ["RANGE"] * 4
        keys = tuple(zip(own, roles, strict=True))
        include = tuple(f"p{number}-{each}".ljust(255, "x") for each in range(5))
        spec["globalSecondaryIndexes"].append(
            table_specs.index(f"global{number}", *keys, include=() if has_vectors else include)
        )
    spec["tags"] = [{"key": f"k{number}", "value": "v" * 256} for number in range(50)]

    try_new(proxy, table(spec))


def test_what_was_not_said_is_filled_in(kubectl: Kubectl, proxy: Proxy, namespace: str) -> None:
    put(proxy, own_storage(), namespace)

    spec = kubectl.get("table", "one", f"--namespace={namespace}")["spec"]

    assert spec["billingMode"] == "PAY_PER_REQUEST"
    assert spec["deletionPolicy"] == "Retain"
    assert spec["storage"]["podsPerZone"] == 1
    assert spec["storage"]["zoneKey"] == "topology.kubernetes.io/zone"
    assert spec["storage"]["gateway"]["replicas"] == 3
    assert spec["storage"]["resources"]["requests"] == {"cpu": "300m", "memory": "512Mi"}


def test_pools_and_tables_are_scaled_like_everything_else(
    kubectl: Kubectl, proxy: Proxy, namespace: str
) -> None:
    put(proxy, pool(), namespace)
    put(proxy, own_storage(), namespace)

    kubectl("scale", "storagepool/one", "--replicas=2", f"--namespace={namespace}")
    kubectl("scale", "table/one", "--replicas=3", f"--namespace={namespace}")

    assert kubectl.get("spool", "one", f"--namespace={namespace}")["spec"]["podsPerZone"] == 2
    storage = kubectl.get("tbl", "one", f"--namespace={namespace}")["spec"]["storage"]
    assert storage["podsPerZone"] == 3


def test_tables_are_found_by_name_and_pool(kubectl: Kubectl, proxy: Proxy, namespace: str) -> None:
    other = copy.deepcopy(rich_table())
    other["metadata"]["name"] = "two"
    put(proxy, table(), namespace)
    put(proxy, other, namespace)

    def found(selector: str) -> list[str]:
        words = ("tables", f"--field-selector={selector}", f"--namespace={namespace}")
        return [each["metadata"]["name"] for each in kubectl.items(*words)]

    assert found("spec.tableName=Music") == ["one"]
    assert found("spec.pool=default") == ["one", "two"]


def test_a_status_is_not_written_with_the_spec(kubectl: Kubectl, namespace: str) -> None:
    made = table()
    made["status"] = {"tableStatus": "ACTIVE"}
    words = (f"--namespace={namespace}", "--filename=-")

    kubectl("create", *words, given=json.dumps(made))

    stored = kubectl.get("table", "one", f"--namespace={namespace}")
    assert stored["status"] == {"observedGeneration": 0}


def test_the_columns_that_people_see(kubectl: Kubectl, proxy: Proxy, namespace: str) -> None:
    put(proxy, pool(), namespace)
    put(proxy, table(), namespace)

    listed = kubectl("get", "stator", f"--namespace={namespace}")

    assert "Music" in listed
    assert '["a","b","c"]' in listed
