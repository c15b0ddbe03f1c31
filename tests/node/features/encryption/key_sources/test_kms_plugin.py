"""A folder's keys at plugins that behave as Google's, AWS's and Azure's, a round each second."""

from __future__ import annotations

import asyncio

import pytest

from stator_core.errors import ServiceUnavailable
from stator_core.model.keys import keys
from stator_node.engine.commit.storage_errors import for_client
from stator_node.engine.tables.catalog import Catalog
from stator_node.features.encryption.key_manager import KeyManager
from stator_node.features.encryption.key_sets import DataKeySets
from stator_node.features.encryption.key_sources.kms_key_source import KmsKeySource
from stator_node.features.encryption.store import EncryptedStore
from stator_node.interfaces import StorageLocked
from stator_node.memory import MemoryItemStore
from support.encrypted_stores import MemoryKeyFiles
from support.encryption.kms_server import Aws, Azure, Google, running_kms
from support.engine.partition_states import table_of

USUAL, OWN = table_of(3), table_of(9).changed(name="Own", key_name="own")
OWN_KEY = keys.item_key(OWN, {"pk": {"S": "a"}})
CLOSED_WITHIN_SECONDS = 210  # docs/encryption/encrypt-at-rest.md
clouds = pytest.mark.parametrize("kind", [Google, Aws, Azure])


class Folder:
    """`kms` has the default key, and `own` that of the table OWN."""

    def __init__(self, kms) -> None:
        self.kms, self.own = kms, type(kms)(kms.socket.with_suffix(".sock.own")).start()
        self.now, self.below, self.key_files = 0.0, MemoryItemStore(), MemoryKeyFiles()
        self.start()
        for table in (USUAL, OWN):
            Catalog(self.store).save(table)
        self.store.write([("items", OWN_KEY, b"item")], sync=True)
        assert self.serves_for(1)

    def start(self) -> None:
        plug = KmsKeySource(self.kms.socket, monotonic=lambda: self.now)
        self.store = EncryptedStore(self.below, DataKeySets(self.key_files, plug))
        self.key_manager = KeyManager(self.store, plug, is_whole=True)

    def closed(self, seconds: int) -> list[set[str]]:
        """The tables that are refused, after each second."""

        async def rounds():
            for _ in range(seconds):
                self.now += 1
                await self.key_manager.round()
                yield {each.name for each in (USUAL, OWN) if self.key_manager.refusal(each)}

        async def all_rounds():
            return [each async for each in rounds()]

        return asyncio.run(all_rounds())

    def serves_for(self, seconds: int) -> bool:
        return not any(self.closed(seconds))


@pytest.fixture
def folder(kind):
    with running_kms(kind) as kms:
        folder = Folder(kms)
        yield folder
        folder.own.stop()


@clouds
def test_a_plugin_restarts_and_is_asked_once_a_minute(folder):
    before = dict(folder.key_files)
    for each in (folder.kms, folder.own):
        each.stop()
        each.start().calls.clear()

    assert folder.serves_for(180)

    assert folder.key_files == before
    for calls in (folder.kms.calls, folder.own.calls):
        assert (calls["Status"], calls["Decrypt"]) == (3, 3) and calls["Encrypt"] <= 1


@pytest.mark.long
@clouds
def test_throttling_closes_nothing_and_a_disabled_key_does_in_time(folder):
    for _ in range(2):
        folder.own.fault = "ThrottlingException: Rate exceeded"
        assert folder.serves_for(100) and [*folder.key_manager.failing] == ["own"]
        folder.own.fault = ""
        assert folder.serves_for(12) and not folder.key_manager.failing

    folder.own.fault = "DisabledException"
    folder.own.calls.clear()
    assert folder.closed(CLOSED_WITHIN_SECONDS)[-1] == {"Own"}
    assert for_client(folder.key_manager.refusal(OWN), [OWN]).http_status == 400
    assert folder.own.calls.total() < 30
    folder.own.fault = ""
    assert not folder.closed(12)[-1]


@pytest.mark.long
@pytest.mark.parametrize("kind", [Aws])
@pytest.mark.parametrize("member, value", [("healthz", "err"), ("encrypts_with", "denied")])
def test_a_key_that_unwraps_is_not_away_and_rotates_when_it_can(folder, member, value, caplog):
    well = getattr(folder.own, member)
    folder.own.rotate("two")
    setattr(folder.own, member, value)
    Catalog(folder.store).save(table_of(12).changed(name="Empty", key_name="own"))

    assert folder.serves_for(CLOSED_WITHIN_SECONDS)
    assert sum("unwraps, but wraps nothing" in each for each in caplog.messages) == 1
    setattr(folder.own, member, well)
    assert folder.serves_for(12)
    assert folder.key_manager.status()["versions"]["own"] == ["kms:two"]


@pytest.mark.parametrize("kind", [Aws])
def test_a_key_that_has_never_wrapped_closes_its_table_too(folder):
    Catalog(folder.store).save(OWN.changed(key_name="missing"))

    folder.closed(CLOSED_WITHIN_SECONDS)

    assert [*folder.key_manager.away] == ["missing"]


@clouds
def test_a_table_that_cannot_be_opened_at_a_start_is_refused_so_that_sdks_retry(folder):
    folder.own.fault = "429 Too Many Requests"
    folder.start()

    assert folder.closed(30)[-1] == {"Own"} and not folder.key_manager.away
    with pytest.raises(StorageLocked) as locked:
        folder.store.get(OWN_KEY)
    for error in (locked.value, folder.key_manager.refusal(OWN)):
        assert isinstance(for_client(error, [OWN]), ServiceUnavailable)
    folder.own.fault = ""
    assert not folder.closed(11)[-1]
    assert folder.store.get(OWN_KEY) == b"item"


@pytest.mark.parametrize("kind", [Aws])
def test_a_wrong_plugin_wraps_nothing_while_the_right_one_s_answer_is_cached(folder):
    before = dict(folder.key_files)
    assert folder.serves_for(59)  # Decrypt has just been asked again, and Status is next.
    folder.kms.keys.clear()
    folder.kms.rotate("wrong")

    folder.closed(2)

    assert folder.key_files == before
    assert [*folder.key_manager.failing] == [""]
