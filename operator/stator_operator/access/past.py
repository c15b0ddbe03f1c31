"""Combines a pool's access objects with what the pool remembers of them. Pure.

Objects come back from a restore in any order. Meanwhile nobody may do more than before: a user,
role or key without its object is refused, but a policy that only restricts stays in force.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Final

from stator_core.features.access.accounts.entities import AccountPolicy
from stator_core.features.access.manifests.manifest import (
    KEY,
    KEY_ID,
    KINDS,
    POLICY,
    SECRET_KEY,
    Flaw,
    Manifest,
)
from stator_core.json_types import Members
from stator_core.model.policies import managed
from stator_core.times import epoch_seconds
from stator_operator import naming
from stator_operator.kubernetes.kinds import Object
from stator_operator.object_records import ObjectRecord

# On a user or role: ITS_UID/NAME,NAME. It travels with a copy to a pool that remembers nothing.
BOUNDS_ANNOTATION: Final = f"{naming.GROUP_LABEL}/account-policies"
# The facts of a policy's and of a key's record.
BOUNDS_ACCOUNT: Final = "bounds_account"
UID_WITH_SECRET: Final = "uid_with_secret"
SECRET_WAIT_MINUTES: Final = 10
SECRET_AWAITED: Final = "SecretAwaited"
_BUILT_IN: Final = frozenset(each.lower() for each in managed.NAMES)


@dataclass(frozen=True, slots=True, repr=False)
class Past:
    """What a pool remembers of its access objects.

    `records` are those of the objects, by UID. `declaration` is the one that the pool has.
    """

    records: Mapping[str, ObjectRecord]
    forgotten: Sequence[ObjectRecord]
    declaration: Members

    @property
    def keys(self) -> Members:
        """The declared keys, by their ids."""
        keys: Members = self.declaration.get(KINDS[KEY], {})
        return keys

    def restricts(self, record: ObjectRecord) -> bool:
        """Return whether the lack of this policy could allow more than the policy does.

        That is so if it bounds the account, or if a built-in policy would stand in for it by its
        name.
        """
        return record.kind == POLICY and (self._bounds(record) or record.name in _BUILT_IN)

    def stand_ins(self, present: Collection[Manifest]) -> Iterator[Manifest]:
        """Yield what is declared for forgotten objects.

        A policy whose document the pool lacks has a flaw, and so refuses. A key is disabled, and
        only keeps its secret for the object's return.
        """
        key_ids = {each.declared_name for each in present if each.kind == KEY}
        for record in self.forgotten:
            if self.restricts(record):
                known = self.declaration.get(KINDS[POLICY], {}).get(record.name, {})
                spec = {"document": known.get("document"), "boundsAccount": self._bounds(record)}
                yield Manifest(POLICY, record.name, spec, None, record.identity)
            elif record.kind == KEY and (entries := self._entries(record)):
                spec = {"user": self.keys[entries[KEY_ID]]["user"], "disabled": True}
                if entries[KEY_ID] not in key_ids:
                    yield Manifest(KEY, record.name, spec, entries, record.identity)

    def is_restored(self, key: Object) -> bool:
        """Return whether an AccessKey was restored, and has not had its Secret since."""
        record = self.records[key["metadata"]["uid"]]
        is_first = record.identity == record.uid and not record.is_copy
        return bool(record.facts.get(UID_WITH_SECRET, record.uid if is_first else "") != record.uid)

    def former_entries(self, key: Object, now: datetime) -> dict[str, str] | None:
        """Return what a key's missing Secret had, or None if it gets a new key. Raises Flaw."""
        if not self.is_restored(key):
            return None
        entries = self._entries(self.records[key["metadata"]["uid"]])
        if entries and self.keys[entries[KEY_ID]]["user"] == key["spec"]["user"]:
            return entries
        seconds = now.timestamp() - epoch_seconds(key["metadata"]["creationTimestamp"])
        if seconds >= 60 * SECRET_WAIT_MINUTES:
            return None
        raise Flaw(  # Velero would skip the real Secret if there were a new one.
            SECRET_AWAITED,
            f"it was restored without its Secret: restore that too, or wait {SECRET_WAIT_MINUTES}"
            " minutes for a new key",
        )

    def _bounds(self, record: ObjectRecord) -> bool:
        in_force = self.declaration.get(AccountPolicy.KIND, {})
        return record.name in in_force or BOUNDS_ACCOUNT in record.facts

    def _entries(self, record: ObjectRecord) -> dict[str, str] | None:
        """Return the entries of a key's lost Secret from the declaration, or None.

        Only a stored record can show that a key was lost, and not deleted on purpose.
        """
        if record.state is None:
            return None
        for key_id, key in self.keys.items():
            if key.get("uid") == record.identity:
                return {KEY_ID: key_id, SECRET_KEY: key["secret"]}
        return None


def without_identities(declaration: Members, identities: Collection[str]) -> Members:
    """Return a declaration whose keys of these identities still work, but are given to nobody."""
    keys = declaration.get(KINDS[KEY], {})
    changed = {name: it | {"uid": ""} for name, it in keys.items() if it.get("uid") in identities}
    return declaration | {KINDS[KEY]: keys | changed} if changed else declaration


def lost_bound(policy: str) -> Flaw:
    text = f"the account policy {policy} is not restored, so it is refused everything"
    return Flaw("DependencyUnknown", f"{text}: apply that AccessPolicy, and delete it if unwanted")


def bounds_text(body: Object, account_policies: Collection[str]) -> str:
    return f"{body['metadata']['uid']}/{','.join(sorted(account_policies))}"


def lacking_bounds(body: Object, policies: Collection[str]) -> Flaw | None:
    """Return a flaw for a copied user or role that lacks an account policy of its original."""
    own = body["metadata"]
    uid, _, names = own.get("annotations", {}).get(BOUNDS_ANNOTATION, "").partition("/")
    missing = [each for each in names.split(",") if each and each not in policies]
    if uid == own["uid"] or not missing:
        return None
    return Flaw(
        "DependencyUnknown",
        f"it was restored without the account policy {missing[0]}, so it is refused everything:"
        f" restore that AccessPolicy, or remove the annotation {BOUNDS_ANNOTATION}",
    )
