"""Works with marked values in an encrypted pool, and searches what Kubernetes keeps for them."""

import json
from contextlib import suppress

import pytest
from botocore.exceptions import ClientError

from stator_operator.objects.stateful_set import FOLDER
from support.blackbox import surely, wait_for, wait_until_active
from support.encrypted_stores import FORMS, INDEX_KEY, PARTITION_KEY, VALUE, files_showing
from support.table_bodies import attributes, create_body, index
from testbed.kubectl import KubectlFailed

TABLE, INDEX = "Marked", "by-status"


def assert_nothing_shows_marks(pool, operator, folder):
    """The index is cut within one partition key, so its partitions' bounds hold that key."""
    folder.mkdir()
    with pool.client() as client:
        _fill(client)
        cut = wait_for(lambda: _cut_partition(pool), "the index is cut within a key", 120)
        names = lambda: [
            it["metadata"]["name"] for it in pool.kubectl.items("partitions", pool.own)
        ]
        wait_for(lambda: f"{pool.name}-{cut}" in names() or None, "its Partition object", 120)
        _copy_objects_and_logs(pool, folder / "cut")
        client.delete_table(TableName=TABLE)
        is_gone = lambda: TABLE not in surely(client.list_tables)["TableNames"] or None
        wait_for(is_gone, "the table is deleted", 120)
    _copy_objects_and_logs(pool, folder / "deleted")
    (folder / "operator").write_text(operator.says())

    assert "cut/objects" in files_showing(folder, INDEX), "the search finds what is there"
    assert files_showing(folder, *FORMS) == []
    for claim in pool.kubectl.items("pvc", pool.own):
        volume = pool.cluster.folder / "volumes" / claim["spec"]["volumeName"]
        assert files_showing(volume, *FORMS) == []


def _fill(client):
    body = create_body(
        TableName=TABLE,
        AttributeDefinitions=attributes(pk="S", status="S", rank="N"),
        GlobalSecondaryIndexes=[index(INDEX, "status", "rank")],
    )
    client.create_table(**body)
    wait_until_active(client, TABLE)
    item = {"pk": {"S": PARTITION_KEY}, "v": {"S": VALUE}}
    surely(client.put_item, TableName=TABLE, Item=item)
    with pytest.raises(ClientError, match="ValidationException"):
        surely(client.put_item, TableName=TABLE, Item=item | {"n": {"N": VALUE}})
    for number in map(str, range(75)):  # The table's key is readable in an index.
        keys = {"pk": {"S": number}, "status": {"S": INDEX_KEY}, "rank": {"N": number}}
        surely(client.put_item, TableName=TABLE, Item=item | keys)


def _cut_partition(pool):
    """Return a partition with a cut, or else ask for a split. It is refused before a count."""
    command = "exec", pool.supervisor(), pool.own, "--", "stator", "cluster"
    flags, name = (f"--folder={FOLDER}", "--output=json"), f"{TABLE}/{INDEX}"
    with suppress(KubectlFailed):
        for each in json.loads(pool.kubectl(*command, "status", *flags))["partitions"]:
            if each["table"] == name and "cuts" in each:
                return each["partition_id"]
        pool.kubectl(*command, "split", name, *flags)
    return None


def _copy_objects_and_logs(pool, folder):
    """Copy the namespace's objects of every kind, including Events and Secrets."""
    kubectl = pool.kubectl
    kinds = kubectl("api-resources", "--namespaced", "--verbs=list", "--output=name").split()
    folder.mkdir()
    (folder / "objects").write_text(kubectl("get", ",".join(kinds), pool.own, "--output=json"))

    def logs():
        with suppress(KubectlFailed):  # A pod of the rollout may just have gone.
            names = [each["metadata"]["name"] for each in kubectl.items("pods", pool.own)]
            return (
                "".join(kubectl("logs", it, pool.own, "--all-containers") for it in names) or None
            )

    (folder / "logs").write_text(wait_for(logs, "the logs of all pods", 120))
