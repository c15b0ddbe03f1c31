"""Reads the account from the system partition, for a gateway that no supervisor answers.

Invariant: only the partition's leader is asked, which answers under its lease or for a quorum. Any
other replica may have missed the deletion of a key.
"""

from __future__ import annotations

import logging

from stator_core.engine.system_partition.records import Section
from stator_core.features.access.accounts.account import Account
from stator_core.model.formats.item_format import Damaged
from stator_node.engine.storage.pool_key import PoolKey, PoolKeyRefused
from stator_node.engine.system_partition.client import StoreAway, SystemClient
from stator_node.features.access.accounts.account_store import stored_account
from stator_node.memory import MemoryItemStore

logger = logging.getLogger(__name__)

_VERSION = "revision "  # no supervisor gives such a one


class ReplicaAccount:
    def __init__(self, client: SystemClient, pool_key: PoolKey, number: str) -> None:
        """Prepare to read the account whose 12 digits are `number`."""
        self._client = client
        self._pool_key = pool_key
        self._number = number
        self._said = ""

    async def read(self, known: Account | None) -> Account | None:
        """Return the account, `known` itself if it is unchanged, or None if it cannot be read."""
        if not self._client.view.epoch:
            return None  # No supervisor has led yet.
        try:
            return await self._read(known)
        except StoreAway:
            return None
        except (PoolKeyRefused, Damaged, KeyError, TypeError, ValueError) as error:
            if self._said != str(error):
                self._said = str(error)
                logger.error("the account cannot be read without a supervisor: %s", error)
            return None

    async def _read(self, known: Account | None) -> Account | None:
        is_ours = known is not None and known.version.startswith(_VERSION)
        revision = int(known.version.removeprefix(_VERSION)) if known and is_ours else None
        page = await self._client.page(Section.ACCOUNT, known=revision, by="gateway")
        head, sealed = page.head, page.records
        if head.account_revision == revision:
            return known
        while page.next is not None:
            page = await self._client.page(Section.ACCOUNT, page.next, by="gateway")
            if page.head.account_revision != head.account_revision:
                return None
            sealed |= page.records
        store = MemoryItemStore()
        opened = [(name, self._pool_key.open(name, sealed[name])) for name in sorted(sealed)]
        store.write([("meta", *each) for each in opened], sync=True)
        return stored_account(store, self._number, f"{_VERSION}{head.account_revision}")
