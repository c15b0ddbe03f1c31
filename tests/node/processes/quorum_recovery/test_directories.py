"""The directories of a sealed pool move aside, back or away, whichever step a kill interrupts."""

import asyncio
import itertools
import os

import pytest

from stator_node.engine.storage import node_identity
from stator_node.engine.storage.folder import locked
from stator_node.processes import cluster_file
from stator_node.processes.cluster_file import ClusterFile, Place
from stator_node.processes.node_processes import folders_of
from stator_node.processes.quorum_recovery import directories

PLAN = "0123456789ab"
LISTED = ClusterFile("c", Place("g", "127.0.0.1", 1), {"zone-1": Place("old-1", "127.0.0.1", 2)})
OLD = {"node-1": "old-1", "node-2": "old-2"}  # The third directory is lost.
NEW = {"node-1": "new-1", "node-2": "new-2", "node-3": "new-3"}


class Killed(Exception):
    pass


def fill(folder, contents):
    for name, text in contents.items():
        (folder / name).mkdir()
        (folder / name / "items").write_text(text)
        node_identity.take(folder / name, node_identity.NodeIdentity("c", "z", text))


def contents_of(folder):
    found = folder.glob("**/items")
    return {str(path.parent.relative_to(folder)): path.read_text() for path in found}


def finishing(folder):
    return directories.finish(folder, [*folders_of(folder, 3).values()])


def sealing(folder):
    (folder / "control").mkdir(parents=True)
    fill(folder, OLD)
    directories.begin(folder, PLAN, LISTED)


def ending_as(state):
    def prepare(folder):
        sealing(folder)
        asyncio.run(finishing(folder))
        fill(folder, NEW)
        if state == directories.CANCELLED:
            directories.cancel(folder / f"sealed-{PLAN}", NEW.values())
        else:
            directories.enter(folder / f"sealed-{PLAN}", state)

    return prepare


def is_killed_at(step, folder):
    """Finish the moves, but stop before the change of the file system with this number."""
    steps = itertools.count()

    def counted(change):
        def change_unless_killed(*arguments, **named):
            if next(steps) == step:
                raise Killed
            return change(*arguments, **named)

        return change_unless_killed

    with pytest.MonkeyPatch.context() as patch:
        for name in ("mkdir", "rename", "replace", "rmdir", "unlink"):
            patch.setattr(os, name, counted(getattr(os, name)))
        try:
            asyncio.run(finishing(folder))
        except Killed:
            return True
    return False


@pytest.mark.parametrize(
    "prepare, expected, listed",
    [
        (sealing, {f"sealed-{PLAN}/{name}": text for name, text in OLD.items()}, {}),
        (ending_as(directories.CANCELLED), OLD, LISTED.nodes),
        (ending_as(directories.ACCEPTED), NEW, {}),
    ],
    ids=["sealed", "cancelled", "accepted"],
)
def test_a_move_is_completed_after_a_kill_at_any_step(tmp_path, prepare, expected, listed):
    for step in itertools.count():
        prepare(folder := tmp_path / str(step))
        was_killed = is_killed_at(step, folder)

        asyncio.run(finishing(folder))

        assert contents_of(folder) == expected
        assert cluster_file.read(folder / "control").nodes == listed
        assert {path.name for path in folder.glob(f"*-{PLAN}")} <= {f"sealed-{PLAN}"}
        if not was_killed:
            break
    assert step > 5


def test_a_cancellation_deletes_no_directory_that_a_person_has_put_back(tmp_path):
    sealing(tmp_path)
    asyncio.run(finishing(tmp_path))
    fill(tmp_path, {"node-1": "found-1", "node-2": "new-2", "node-3": "found-3"})
    directories.cancel(tmp_path / f"sealed-{PLAN}", NEW.values())

    asyncio.run(finishing(tmp_path))

    assert contents_of(tmp_path) == OLD | {"node-3": "found-3", f"node-1.spare-{PLAN}": "found-1"}


def test_a_directory_stays_while_a_process_has_it(tmp_path):
    async def main():
        with locked(tmp_path / "node-1"):
            moving = asyncio.create_task(finishing(tmp_path))
            await asyncio.sleep(3 * directories.LOOK_SECONDS)
            assert contents_of(tmp_path) == OLD
        await moving

    sealing(tmp_path)
    asyncio.run(main())

    assert not (tmp_path / "node-1").exists()


def test_a_persons_own_directory_is_not_deleted(tmp_path):
    fill(tmp_path, own := {"accepted-orders": "mine"})

    asyncio.run(finishing(tmp_path))

    assert contents_of(tmp_path) == own
