"""Under a real limit on memory the server writes and reads more than that, and is not killed.

The limit is that of a control group which the test makes below its own, so it needs to be root.
"""

from __future__ import annotations

import os
from contextlib import closing
from pathlib import Path

import pytest

from stator_node.engine.storage.memory_budget import MIB, limit_files
from support.api.faulty_load import call
from support.api.plain_table import create_table
from support.blackbox import Connection, Stator

pytestmark = pytest.mark.long

LIMIT_BYTES = 256 * MIB
ITEM_BYTES = 390_000
ITEMS = 700


@pytest.fixture
def group():
    try:
        own = next(path for path in limit_files(Path("/proc/self")) if path.exists())
        made = own.parent / f"stator-test-{os.getpid()}"
        made.mkdir()
    except (OSError, StopIteration) as error:
        pytest.skip(f"a control group cannot be made: {error}")
    try:
        if not (made / own.name).exists():
            pytest.skip("the test's control group does not hand the memory controller down")
        (made / own.name).write_text(f"{LIMIT_BYTES}")
        for no_swap in (made / "memory.swappiness", made / "memory.swap.max"):
            if no_swap.exists():
                no_swap.write_text("0")
        yield made
    finally:
        made.rmdir()


@pytest.mark.thorough
def test_cache_and_write_buffers_keep_within_the_limit_of_the_container(group, tmp_path):
    server = Stator(tmp_path)
    within = 'echo $$ > "$0" && exec "$@"'
    server.command = ["sh", "-c", within, str(group / "cgroup.procs"), *server.command]
    server.start()
    try:
        stream = {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}
        create_table(server, "Large", StreamSpecification=stream)
        keys = [{"pk": {"S": f"{number}"}} for number in range(ITEMS)]
        value = {"v": {"S": "x" * ITEM_BYTES}}
        with closing(Connection(server.url)) as connection:
            for key in keys:
                call(connection, "PutItem", {"TableName": "Large", "Item": key | value})
            for key in keys:
                read = call(connection, "GetItem", {"TableName": "Large", "Key": key})
                assert read["Item"] == key | value
        status = Path(f"/proc/{server.process.pid}/status").read_text().splitlines()
        print(*(line for line in status if line.startswith("VmHWM")))
        assert server.stop() == 0
    finally:
        server.kill()
