"""A partition of a `SmallCluster` that cannot elect a leader, and a policy to put meanwhile."""

import json
from functools import partial


async def lose_leader(cluster, partition_id):
    """Drop the partition's Raft messages. Return the function that lets them pass again."""
    silenced = {partition_id}

    def send(usual, hosted, message):
        if hosted.partition_id not in silenced:
            usual(hosted, message)

    for pod in cluster.pods:
        pod.node.host.send = partial(send, pod.node.host.send)
    # A quiet leader notices the silence only when it has something to commit.
    commit = cluster.leader(partition_id).partitions[partition_id].commit
    commit.answer_after(commit.collecting, b"")
    await cluster.until(lambda: not cluster.has_leader(partition_id))
    return silenced.clear


async def deny_reads(cluster):
    """Put a policy on the table Music, and return the table's ARN."""
    arn = cluster.catalog.tables["Music"].arn
    deny = {"Effect": "Deny", "Principal": "*", "Action": "dynamodb:GetItem", "Resource": arn}
    policy = json.dumps({"Version": "2012-10-17", "Statement": [deny]})
    await cluster.execute("PutResourcePolicy", ResourceArn=arn, Policy=policy)
    return arn
