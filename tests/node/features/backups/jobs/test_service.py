"""What a client hears when a backup operation fails, and that housekeeping outlives failures."""

import asyncio

import pytest

from stator_core.errors import InternalServerError, ServiceUnavailable
from stator_node.engine.object_store.bucket import StoreFailed
from stator_node.features.backups.jobs.service import ROUND_SECONDS
from stator_node.interfaces import StorageFailed
from support.one_node import Node
from support.virtual_time import run


@pytest.mark.parametrize(
    "error, kind, said",
    [
        (StoreFailed("away"), ServiceUnavailable, "The archive cannot be read: away"),
        (StorageFailed("No space left on device"), InternalServerError, "storage failed"),
        (KeyError("private"), InternalServerError, "^Internal server error$"),
    ],
)
def test_a_failure_is_dynamodbs_error_and_only_the_disks_begins_a_recovery(error, kind, said):
    async def fail(_body, _caller):
        raise error

    async def story():
        node = Node()
        node.backups._operations["ListBackups"] = fail
        with pytest.raises(kind, match=said):
            await node.call("ListBackups")
        assert (node.commit.failed is not None) == isinstance(error, StorageFailed)

    run(story())


def test_a_chore_that_fails_is_tried_again_in_the_next_round(caplog):
    errors = [KeyError("a bug"), StorageFailed("No space left on device"), KeyError("a bug")]

    async def chore():
        raise errors.pop()

    async def story():
        node = Node()
        node.backups._chores.append(chore)
        await asyncio.sleep(2.5 * ROUND_SECONDS)

    run(story())
    assert errors == [] and caplog.text.count("clearing up after jobs has met a bug") == 2
