"""Offers the account to the archive. What is declared stays out: its files or objects bring it."""

from __future__ import annotations

from collections import Counter

from stator_core.features.access.accounts.entities import KINDS
from stator_node.features.access.accounts.account_store import AccountStore
from stator_node.roles.archived_records import ArchivedRecords, ByName


def archived_account(store: AccountStore) -> ArchivedRecords:
    def conflicts(archived: ByName) -> list[str]:
        """Entities name each other, so a namesake would give or get rights that it never had."""
        own = {name.lower(): each for name, each in store.archived().items() if _kind(name)}
        return [name for name, each in archived.items() if own.get(name.lower(), each) != each]

    def count(archived: ByName) -> Counter[str]:
        return Counter(filter(None, map(_kind, archived)))

    return ArchivedRecords(store.archived, store.restore, count, conflicts, is_secret=True)


def _kind(name: str) -> str | None:
    kind = name.partition("/")[0]
    return kind if kind in KINDS else None
