"""Warns of stored and declared policies with a statement that can never keep anybody out.

A request that writes such a policy is refused. Those that are there already stay as they are.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from typing import Final, NamedTuple

from stator_core.engine.scheduling import WorkClass
from stator_core.features.access.accounts.account import Account
from stator_core.features.access.accounts.entities import Group, ManagedPolicy, Role, User
from stator_core.model.policies import ineffective
from stator_core.model.policies.documents import parse
from stator_core.model.policies.policy import Kind, PolicyRefused
from stator_core.model.tables.arn import stream_arn
from stator_core.model.tables.former import table_of_stream
from stator_core.model.tables.table import Table
from stator_node import periodic
from stator_node.scheduler import running_scheduler

logger = logging.getLogger(__name__)

ROUND_SECONDS: Final = 2.0


class _Stored(NamedTuple):
    owner: str
    text: str
    attached_to: str | None = None


async def warn_forever(account: Callable[[], Account], tables: Mapping[str, Table]) -> None:
    """Log one warning for each ineffective policy document. It runs where the catalog is."""
    seen: set[_Stored] = set()
    version, of_account = None, []
    while True:
        if (present := account()).version != version:
            version, of_account = present.version, [*_of_account(present)]
        found = [*of_account, *_of_tables(tables)]
        for each in found:
            if each not in seen:
                _warn(each, present.number)
                await running_scheduler().next_slice(WorkClass.HOUSEKEEPING)
        seen = set(found)
        await periodic.tick(ROUND_SECONDS)


def _warn(stored: _Stored, number: str) -> None:
    kind = Kind.IDENTITY if stored.attached_to is None else Kind.RESOURCE
    with suppress(PolicyRefused):  # It refuses everything, which is told elsewhere.
        policy = parse(stored.text, kind, stored=True)
        for mistake in ineffective.mistakes(policy, number, stored.attached_to):
            logger.warning("%s does not work as it is written: %s", stored.owner, mistake)


def _of_account(account: Account) -> Iterator[_Stored]:
    for kind in (User, Group, Role):
        for holder in account.every(kind):
            for name, text in holder.inline.items():
                yield _Stored(f"the policy {name} of {holder.WORD} {holder.name}", text)
    for policy in account.every(ManagedPolicy):
        yield _Stored(f"the policy {policy.name}", policy.document)


def _of_tables(tables: Mapping[str, Table]) -> Iterator[_Stored]:
    for table in tables.values():
        for policy in table.policies:
            label = policy.stream_label
            arn = (
                table.arn if label is None else stream_arn(table_of_stream(table, label).arn, label)
            )
            yield _Stored(f"the resource policy of {arn}", policy.document, arn)
