"""Stores the account beside the catalog, and applies IAM requests and declarations to it.

    account/KIND/NAME   an entity that the API made, or a former name: `accounts/entities.py`
    account/secret      what encrypts sessions; written with the first of the others
    account/declared    the last declaration, if it was to be kept
    account/role-ids    of the roles of a declaration that is not kept
    account/uses/KEY    when a key was last used

These are `storage/records.py`. A cluster seals them by its pool key. Invariant: a change is
synced before a gateway or its client learns of it.
"""

from __future__ import annotations

import asyncio
import logging
import secrets
from collections import Counter, OrderedDict
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Final

import orjson

from stator_core.errors import InternalServerError
from stator_core.features.access.accounts import declared, former_names
from stator_core.features.access.accounts.account import BYTES_MAX, Account, Change
from stator_core.features.access.accounts.actions import OPERATIONS
from stator_core.features.access.accounts.calls import Call
from stator_core.features.access.accounts.declared import Problem
from stator_core.features.access.accounts.entities import (
    KINDS,
    Entity,
    FormerName,
    Holder,
    Key,
    ManagedPolicy,
    Role,
    entity_of,
    identifier,
)
from stator_core.features.access.accounts.operations import perform
from stator_core.features.access.accounts.references import References
from stator_core.features.access.accounts.revocations import tags_read, with_revocations
from stator_core.features.access.accounts.rules import refused
from stator_core.json_types import Members
from stator_core.model.policies.bindings import stored_policy
from stator_core.model.policies.policy import Policy
from stator_core.model.policies.resource_tags import ANY_TAG
from stator_node import maintenance
from stator_node.engine.storage.records import Record, Records
from stator_node.features.access.accounts.account_cache import AccountCache, Use
from stator_node.interfaces import ApiOperation, Caller, Clock, ItemStore, StorageFailed
from stator_node.roles.archived_records import ArchivedRecords, ByName

logger = logging.getLogger(__name__)

USES_SECONDS: Final = 300.0  # between two savings of when keys were used
AGAIN_SECONDS: Final = 1.0
NAMED_MAX: Final = 10  # entities in a refusal
CHANGES_KEPT_MAX: Final = 4_096  # A gateway that is further behind gets the whole account.
_SECRET, _DECLARED, _ROLE_IDS, _USES = "secret", "declared", "role-ids", "uses/"


class AccountStore:
    """The stored account. `directory`, the cache of this process, gets each change at once."""

    account: Account
    _references: References

    def __init__(
        self,
        store: ItemStore,
        storage_failed: Callable[[StorageFailed], None],
        clock: Clock,
        number: str,
        noise: Callable[[int], bytes] = secrets.token_bytes,
        *,
        directory: AccountCache | None = None,
        resource_policies: Callable[[], Iterable[tuple[str, str]]] = tuple,
    ) -> None:
        """Load the account, whose 12 digits are `number`. Raises StorageFailed."""
        self._resource_policies = resource_policies
        self._records = records = Records(store, "account", storage_failed)
        self._clock, self._number, self._noise = clock, number, noise
        self._secret = (
            bytes.fromhex(records[_SECRET]["secret"]) if _SECRET in records else noise(32)
        )
        self._made = _entities(records)
        self._bytes = _size({name: records[name] for name in self._made})
        self._declaration: Members = records.get(_DECLARED, {})
        self._declared, self._refused = declared.read(self._declaration, number)
        self._role_ids: dict[str, str] = records.get(_ROLE_IDS, {})
        self.directory = directory or AccountCache(clock)
        self._on_changed: Callable[[], None] = lambda: None
        self._told = b""  # the JSON of the account, once a gateway has asked for it
        # By version: the next one, and the changes that lead there.
        self._changes: OrderedDict[str, tuple[str, list[Change]]] = OrderedDict()
        self._publish()

    @property
    def declaration(self) -> Members:
        return self._declaration

    def declare(self, declaration: Members, *, keep: bool = False) -> list[Problem]:
        """Replace all that is declared. The form is that of the core's `accounts/declared.py`.

        Returns `problems()`. With `keep` it holds after a restart too. The same again costs little
        and changes nothing. Raises DeclarationRefused, and with `keep` StorageFailed.
        """
        if declaration != self._declaration:
            read = declared.read(declaration, self._number)
            copy = orjson.loads(orjson.dumps(declaration))
            if not keep:
                read = self._with_role_ids(read[0]), read[1]
            after = Account.of(self._number, self._made.values(), read[0])
            given_up = _by_record(
                former_names.of_declaration(
                    self.account, after, self._of_tables, is_of_files=not keep
                )
            )
            records = _records_of(given_up)
            size = self._bytes + self._growth(records)
            if keep:
                self._save({_DECLARED: copy, **records})
            elif records:
                with suppress(StorageFailed):  # It is reported, and the change must hold anyway.
                    self._save(records)
            if records:
                self._note(given_up, size)
            self._declaration, (self._declared, self._refused) = copy, read
            self._publish()
        return self.problems()

    async def keep_secret(self) -> None:
        """Store the secret even if nothing else is stored, so sessions outlive this supervisor."""
        while _SECRET not in self._records:
            try:
                self._save({})
            except StorageFailed:  # The failure has been reported.
                await asyncio.sleep(AGAIN_SECONDS)

    def problems(self) -> list[Problem]:
        """Return what does not take effect of the declaration. An IAM request may free a name."""
        return [*self._refused, *declared.conflicts(self.account, self._declared)]

    def archived(self) -> dict[str, Record]:
        """Return what to archive: what the API made, and the secret if sessions may exist.

        Of what is declared, the secret's record has only the tags that it may read.
        """
        made = {name: self._records[name] for name in self._made}
        secret = {"secret": self._secret.hex(), "declared_tags": self._declared_tags}
        return made | {_SECRET: secret} if made or self._declared else {}

    def watch(self, on_changed: Callable[[], None]) -> None:
        """Have this function, and no earlier one, called when the API or a restore changes it."""
        self._on_changed = on_changed

    def restore(self, archived: Mapping[str, Record]) -> None:
        """Add another pool's archived account.

        Its sessions work again, and those begun here end.
        """
        new = {name: each for name, each in archived.items() if name not in self._made}
        self._records.save(new | {_SECRET: {"secret": archived[_SECRET]["secret"]}})
        self._on_changed()
        self._secret = bytes.fromhex(archived[_SECRET]["secret"])
        self._made = _entities(self._records)
        self._bytes = _size({name: self._records[name] for name in self._made})
        self._publish()

    def inherit(self, former: ItemStore) -> None:
        """Take over what the operator had declared to a predecessor, until it declares again."""
        theirs = Records(former, "account", lambda _: None)
        if _DECLARED in theirs and _DECLARED not in self._records:
            self.declare(theirs[_DECLARED], keep=True)

    def operations(self) -> dict[str, ApiOperation]:
        return {name: partial(self._answer, name.partition(":")[2]) for name in OPERATIONS}

    def tell(self, asked: Members) -> bytes:
        """Answer a gateway's request from `account_sync.py`. Raises KeyError or TypeError."""
        for key, told in asked["uses"].items():
            use = Use(*told)
            self.directory.uses[key] = max(use, self.directory.uses.get(key, use))
        if asked["version"] == self.account.version:
            return b"{}"
        if asked["version"] in self._changes:
            return orjson.dumps(self._changes_since(asked["version"]))
        self._told = self._told or orjson.dumps(self.account.members())
        return self._told

    async def run(self) -> None:
        while True:
            await maintenance.sleep(USES_SECONDS)
            self.save_uses()

    def save_uses(self) -> None:
        uses: dict[str, Record | None] = {
            name: None
            for name in self._records
            if name.startswith(_USES) and name.removeprefix(_USES) not in self.account.keys
        }
        for key in self.directory.uses.keys() & self.account.keys.keys():
            uses[_USES + key] = self._last_use(key)
        with suppress(StorageFailed):  # It is reported, and the next round tries again.
            self._records.save(uses)
            self.directory.uses.clear()

    def _changes_since(self, version: str) -> Members:
        told: list[tuple[str, str, Members | None]] = []
        while version in self._changes:
            version, changes = self._changes[version]
            told += (
                (kind, it.name, it.members()) if it else (kind, name, None)
                for kind, name, it in changes
            )
        return {"version": version, "changes": told}

    def _with_role_ids(self, entities: list[Entity]) -> list[Entity]:
        """Give roles their stored ids.

        A role that returns to a file gets a new id, so that its old sessions do not return too.
        """
        ids = {
            each.id: self._role_ids.get(each.id) or identifier(Role.PREFIX, self._noise(11))
            for each in entities
            if isinstance(each, Role)
        }
        if ids != self._role_ids:
            self._role_ids = ids
            with suppress(StorageFailed):  # It is reported, and the change must hold anyway.
                self._save({_ROLE_IDS: ids})
        return [replace(each, id=ids[each.id]) if each.id in ids else each for each in entities]

    def _last_use(self, key: str) -> Record | None:
        known = [Use(**self._records[_USES + key])] if _USES + key in self._records else []
        known += [self.directory.uses[key]] if key in self.directory.uses else []
        return max(known)._asdict() if known else None

    def _answer(self, operation: str, body: Members, caller: Caller) -> bytes:
        now = int(self._clock.now())
        key, noise = caller.access_key, self._noise(64)
        asked = self._last_use, self._resource_policies
        call = Call(self.account, self._references, key, now, noise, *asked)
        answer = perform(operation, body, call)
        if call.changes:
            names = former_names.of_request(self.account, call.changes, self._of_tables)
            self._change(call.changes | names)
        return orjson.dumps(answer)

    def _of_tables(self) -> Iterator[Policy]:
        return (stored_policy(text) for _, text in self._resource_policies())

    def _note(self, named: Mapping[str, Entity | None], size: int) -> None:
        self._on_changed()
        self._bytes = size
        for name, entity in named.items():
            if entity is None:
                del self._made[name]
            else:
                self._made[name] = entity

    def _change(self, changes: former_names.Changes) -> None:
        named = _by_record(changes)
        records = _records_of(named)
        size = self._size_with(records)
        try:
            self._save(records)
        except StorageFailed as error:
            logger.error("the account cannot be changed: %s", error)
            raise InternalServerError("Internal server error") from error
        self._note(named, size)
        # A name that is freed goes to what is declared, unless a renaming takes it in another case.
        freed = [(kind, name) for (kind, name), each in changes.items() if each is None]
        self._advance(
            [(kind, name, self._of_declared.find(KINDS[kind], name)) for kind, name in freed]
            + [(kind, name, each) for (kind, name), each in changes.items() if each is not None]
        )

    def _advance(self, changes: list[Change]) -> None:
        before, version = self.account, self._noise(12).hex()
        self.account = before.changed(changes, version)
        for kind, name in {(KINDS[kind], name.lower()): None for kind, name, _ in changes}:
            if old := before.find(kind, name):
                self._references.remove(old)
            if new := self.account.find(kind, name):
                self._references.add(new)
        self._changes[before.version] = version, changes
        if len(self._changes) > CHANGES_KEPT_MAX:
            self._changes.popitem(last=False)
        self._told = b""
        self.directory.take(self.account)

    def _size_with(self, records: Mapping[str, Record | None]) -> int:
        """Return the account's size after a change. Raises LimitExceeded beyond the quota.

        A change that deletes, makes nothing larger or only changes existing keys is always
        accepted, so a key can be disabled in a full account.
        """
        size = self._bytes
        after = size + self._growth(records)
        is_of_keys = all(name in self._made and name.startswith(Key.KIND) for name in records)
        if after > max(size, BYTES_MAX) and not is_of_keys and all(records.values()):
            message = f"Cannot exceed quota for the size of an account: {BYTES_MAX} bytes"
            raise refused("LimitExceeded", message)
        return after

    def _growth(self, records: Mapping[str, Record | None]) -> int:
        before = _records_of({name: self._made.get(name) for name in records})
        return _size(records) - _size(before)

    def _save(self, records: Mapping[str, Record | None]) -> None:
        secret = {} if _SECRET in self._records else {_SECRET: {"secret": self._secret.hex()}}
        self._records.save({**records, **secret})

    def _publish(self) -> None:
        version, made = self._noise(12).hex(), self._made.values()
        self.account = Account.of(self._number, made, self._declared, version, self._secret)
        self._of_declared = Account.of(self._number, (), self._declared)
        self._declared_tags = sorted(tags_read(self._declared))
        self._references = References(self.account.entities())
        self._changes.clear()
        self._told = b""
        self.directory.take(self.account)


def stored_account(store: ItemStore, number: str, version: str) -> Account:
    """Read the account's snapshot from a store, without writing to it."""
    records = Records(store, "account", lambda _: None)
    secret = bytes.fromhex(records[_SECRET]["secret"]) if _SECRET in records else b""
    of_objects, _ = declared.read(records.get(_DECLARED, {}), number)
    return Account.of(number, _entities(records).values(), of_objects, version, secret)


def _by_record(changes: former_names.Changes) -> dict[str, Entity | None]:
    return {f"{kind}/{name}": entity for (kind, name), entity in changes.items()}


def _records_of(named: Mapping[str, Entity | None]) -> dict[str, Record | None]:
    return {name: each.members() if each else None for name, each in named.items()}


def _size(records: Mapping[str, Record | None]) -> int:
    """Return how many bytes the records take in one JSON object."""
    return sum(len(orjson.dumps({name: each})) - 1 for name, each in records.items() if each)


def _entities(records: Records | ByName) -> dict[str, Entity]:
    """Decode stored entities. An unreadable one is left out, and whoever names it is denied."""
    made = {}
    for place, record in records.items():
        kind, _, name = place.partition("/")
        try:
            if kind in KINDS:
                made[place] = entity_of(kind, name, record)
        except TypeError as error:
            logger.error("the record of %s is passed over: %s", place, error)
    return made


def archived_account(store: AccountStore) -> ArchivedRecords:
    """Offer the account to the archive, without what is declared: files or objects bring that."""

    def obstacle(archived: ByName) -> str | None:
        """Refuse while this pool has an entity that the archive lacks, or has in another state.

        Entities name each other, so a mixed account would give rights that nobody has granted.
        """
        own = store.archived().items()
        others = sorted(name for name, each in own if _kind(name) and archived.get(name) != each)
        if others:
            named = ", ".join(others[:NAMED_MAX]) + (" and more" if others[NAMED_MAX:] else "")
            return f"This pool has its own {named}: delete them, or take an empty pool"
        return None

    def count(archived: ByName) -> Counter[str]:
        return Counter(filter(None, map(_kind, archived)))

    def policies(archived: ByName) -> Iterator[tuple[str, str]]:
        for name, entity in _entities(archived).items():
            if isinstance(entity, Holder):
                yield from ((name, text) for text in entity.inline.values())
            elif isinstance(entity, ManagedPolicy):
                yield name, entity.document

    return ArchivedRecords(
        store.archived,
        store.restore,
        count,
        obstacle,
        is_secret=True,
        policies=policies,
        with_policies=_with_policies,
        with_revocations=_with_revocations,
        tags_read=_tags_read,
        watch=store.watch,
    )


def _tags_read(archived: ByName) -> set[str]:
    of_declared = archived[_SECRET].get("declared_tags", [ANY_TAG])
    return {*of_declared, *tags_read(_entities(archived).values())}


def _with_revocations(archived: ByName, later: ByName) -> ByName:
    earlier = _entities(archived)
    records = {_SECRET: archived[_SECRET]}
    for each in with_revocations(earlier.values(), _entities(later).values()):
        place = f"{each.KIND}/{each.name}"
        is_same = earlier.get(place) == each
        records[place] = archived[place] if is_same else orjson.loads(orjson.dumps(each.members()))
    return records


def _with_policies(archived: ByName, change: Callable[[str], str]) -> ByName:
    """Apply `change` to every inline and managed policy.

    Every version of a managed policy is changed, because any may become the default.
    """
    records = dict(archived)
    for name, entity in _entities(archived).items():
        if isinstance(entity, Holder):
            inline = {key: change(text) for key, text in entity.inline.items()}
            records[name] = {**archived[name], "inline": inline}
        elif isinstance(entity, ManagedPolicy):
            versions = {
                key: {**each, "document": change(each["document"])}
                for key, each in entity.versions.items()
            }
            records[name] = {**archived[name], "versions": versions}
    return records


def _kind(name: str) -> str | None:
    kind = name.partition("/")[0]
    return kind if kind in KINDS and kind != FormerName.KIND else None
