"""What may hold an item or a secret is left out, and what helps to diagnose a fault stays."""

import asyncio
import json
import logging
from functools import partial

import pytest
import uvloop

from node.cli.kubectl.marked_reports import AT, MARK, audit_lines, marked_log, marked_objects
from stator_node.cli.kubectl.redaction import LEFT_OUT, redacted_log, without_secrets


def test_a_log_keeps_its_lines_frames_and_kinds_of_errors() -> None:
    kept = redacted_log(marked_log())

    assert MARK in marked_log() and MARK not in kept
    for part in ("Stator is ready", "request 7, PutItem, failed", "in fail", "KeyError: ", "later"):
        assert part in kept


def test_the_event_loops_lines_lose_a_tasks_exception_and_a_callbacks_arguments(caplog) -> None:
    async def failing_task() -> None:
        raise KeyError(MARK)

    async def fail_unseen() -> None:
        loop = asyncio.get_running_loop()
        loop.call_soon(partial(divmod, {"pk": {"S": MARK}}, 0))
        await asyncio.wait([loop.create_task(failing_task())])

    uvloop.run(fail_unseen())
    formatter = logging.Formatter(f"{AT} %(levelname)s %(name)s: %(message)s")
    lines = [formatter.format(each) for each in caplog.records]
    kept = redacted_log("\n".join(lines))

    assert len(lines) == 2 and all(MARK in each for each in lines) and MARK not in kept
    for part in ("Exception in callback", "never retrieved", "in failing_task", "KeyError: "):
        assert part in kept


@pytest.mark.parametrize("line", audit_lines())
def test_a_record_keeps_who_did_what_but_no_piece_of_it_keeps_a_value(line: str) -> None:
    record = json.loads(redacted_log(line))

    assert MARK in line and record["requestParameters"] == LEFT_OUT
    assert record["resources"][0]["ARN"].endswith("table/Music") and record["eventName"]
    between = "2027-01-01 00:00:00,000 INFO stator_node.x: a line\n"
    for cut in range(0, len(line), 7):
        assert MARK not in redacted_log(line[:cut] + between + line[cut:])


@pytest.mark.parametrize("made", marked_objects(), ids=lambda it: it["kind"])
def test_an_object_loses_its_marked_values_and_nothing_else(made) -> None:
    kept = json.dumps(without_secrets(made))

    assert MARK in json.dumps(made) and MARK not in kept
    assert "stays" in kept


def test_variables_that_sound_like_secrets_lose_their_values() -> None:
    container = {
        "env": [
            {"name": "AWS_SECRET_ACCESS_KEY", "value": "hush"},
            {"name": "DB_PASSWORD", "value": "hush"},
            {"name": "POD_IP", "value": "10.0.0.1"},
        ]
    }
    annotations = {"kubectl.kubernetes.io/last-applied-configuration": "hush", "own": "stays"}
    made = {
        "metadata": {"annotations": annotations, "managedFields": [{}]},
        "spec": {"containers": [container]},
    }

    told = without_secrets([made])

    assert "hush" not in json.dumps(told)
    assert "10.0.0.1" in json.dumps(told)
    assert told[0]["metadata"] == {"annotations": {"own": "stays"}}
