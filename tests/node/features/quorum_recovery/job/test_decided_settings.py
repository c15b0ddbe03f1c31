"""What a pool's recovery has decided is stored whole, and its secrets are sealed."""

import asyncio
from base64 import b64decode

import pytest

from stator_node.engine.storage.pool_key import PoolKey
from stator_node.features.backups.archive.writing.pool_records import ControlRecords
from stator_node.features.backups.jobs.jobs import Job, Jobs
from stator_node.features.quorum_recovery.job.decided_settings import (
    KEY_LOST,
    SYSTEM_PART,
    DecidedSettings,
    Decision,
)
from stator_node.memory import MemoryItemStore
from stator_node.roles.archived_records import ArchivedRecords
from support.virtual_time import run

JOB = Job("recovery", "plan", {}, 0.0)
KINDS = {
    "account": ArchivedRecords(dict, print, dict, is_secret=True),
    "alarms": ArchivedRecords(dict, print, dict),
}
ALARMS = {"alarms": {"full": {"threshold": 1}}}
ACCOUNT = {"account": {"ann": {"secret": "sesame"}, "bob": {}}}
DECISION = Decision(ACCOUNT | ALARMS, {}, ["a note"])


@pytest.fixture
def jobs():
    jobs = Jobs(MemoryItemStore(), None, print)
    jobs.save_part(JOB, SYSTEM_PART, {"sources": []})
    return jobs


def with_key(jobs, path, text):
    path.write_text(text)
    path.chmod(0o600)
    return DecidedSettings(jobs, JOB, ControlRecords(KINDS, PoolKey(path), "", ""))


def test_it_is_read_as_it_was_saved_and_no_secret_is_in_the_clear(jobs, tmp_path):
    stored = with_key(jobs, tmp_path / "key", "11" * 32)
    assert run(stored.load()) is None

    run(stored.save(DECISION))

    assert run(stored.load()) == DECISION
    assert b"sesame" not in b64decode(jobs.part(JOB, "record-0")["record"])
    assert jobs.part(JOB, SYSTEM_PART) == {
        "sources": [],
        "decided": {"records": 3, "tables": [], "notes": ["a note"]},
    }


def test_records_whose_key_is_declared_lost_are_left_out_with_a_note(jobs, tmp_path):
    run(with_key(jobs, tmp_path / "key", "11" * 32).save(DECISION))
    fingerprint = b64decode(jobs.part(JOB, "record-0")["record"])[1:9].hex()

    loaded = run(with_key(jobs, tmp_path / "key", f"{'22' * 32}\nlost {fingerprint}").load())

    assert loaded == Decision(ALARMS, {}, ["a note", KEY_LOST.format("account")])


def test_a_large_account_leaves_the_loop_time_to_renew_the_lease(jobs, tmp_path):
    stored = with_key(jobs, tmp_path / "key", "11" * 32)
    large = Decision({"account": {f"user{n}": {} for n in range(2000)}}, {}, [])

    async def turns_during(work):
        task, turns = asyncio.create_task(work), 0
        while not task.done():
            await asyncio.sleep(0)
            turns += 1
        await task
        return turns

    assert run(turns_during(stored.save(large))) > 10
    assert run(turns_during(stored.load())) > 10
