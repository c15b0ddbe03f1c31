"""Kinds of records keep their stored names, and what one pool offers another restores."""

import asyncio
from contextlib import closing, contextmanager

import orjson

from stator_node.cli.commands import parse
from stator_node.memory import MemoryItemStore
from stator_node.pending import as_pending
from stator_node.processes.features import Features
from stator_node.processes.local import local_control

# Archives hold these names. A kind that is renamed would no longer be restored.
STORED = {
    "account",
    "alarms",
    "dead-letters",
    "insight-rules",
    "scaling",
    "triggers",
}


ALARM = {
    "AlarmName": "errors",
    "Namespace": "AWS/DynamoDB",
    "MetricName": "UserErrors",
    "Statistic": "Sum",
    "Period": 60,
    "EvaluationPeriods": 1,
    "Threshold": 1,
    "ComparisonOperator": "GreaterThanThreshold",
}


@contextmanager
def new_pool(folder):
    settings = parse(["local", f"--folder={folder}", "--preload"])
    role, data = local_control(settings, Features(settings), MemoryItemStore())
    with closing(data.commit):
        yield role


def test_a_restore_that_is_repeated_meets_no_obstacle_and_adds_nothing(tmp_path):
    made = {
        "account": ("iam:CreateUser", {"UserName": "ann"}),
        "alarms": ("monitoring:PutMetricAlarm", ALARM),
    }

    async def story():
        with new_pool(tmp_path) as old, new_pool(tmp_path) as new:
            assert old.archived.keys() >= STORED and old.archived["account"].is_secret
            for name, (operation, body) in made.items():
                await as_pending(old.operations[operation](body, old.caller))
                stored, kind = orjson.dumps(old.archived[name].offer()), new.archived[name]
                for _ in range(2):
                    assert kind.obstacle(orjson.loads(stored)) is None
                    kind.restore(orjson.loads(stored))
                    assert orjson.dumps(kind.offer()) == stored != b"{}"

    asyncio.run(story())
