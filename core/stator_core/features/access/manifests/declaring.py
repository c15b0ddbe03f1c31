"""All manifests of one account as a declaration.

Invariants: the declaration is never refused as a whole, so no object can keep a key from being
disabled. A manifest with a flaw is left out, and the account refuses everything to whoever names
what is missing (`accounts/account.py`). An account policy with a flaw refuses everybody.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Final

from stator_core.features.access.accounts import declared, rules
from stator_core.features.access.accounts.entities import AccountPolicy
from stator_core.features.access.manifests.manifest import (
    GROUP,
    KEY,
    KINDS,
    POLICY,
    USER,
    Flaw,
    Manifest,
    Path,
)
from stator_core.features.access.manifests.specs import Cluster, bounds_account, flaw_of, members_of
from stator_core.json_types import Members
from stator_core.model.policies import managed
from stator_core.model.policies.documents import DENY_ALL
from stator_core.model.policies.mistakes import hint

BYTES_MAX: Final = 2 << 20  # of the entities' JSON. The newest objects are left out
HINTS_MAX: Final = 20  # each compares a name with all others
_OF_THE_ACCOUNT: Final = "(a pool with a wrong account policy refuses every user and role)"

Name = tuple[str, str]  # a kind, and a declared name in small letters


@dataclass(frozen=True, slots=True)
class Declared:
    members: Members = field(repr=False)
    flaws: dict[Manifest, Flaw]


def declare(manifests: Iterable[Manifest], number: str, cluster: Cluster | None = None) -> Declared:
    """Turn manifests into one declaration, and find their flaws. `number` is the account's id."""
    ordered = sorted(manifests, key=lambda each: each.created)
    named: dict[Name, Manifest] = {}
    flaws = dict(_twins(ordered, named))
    members: Members = {}
    room = BYTES_MAX
    for manifest in ordered:
        if manifest in flaws:
            continue
        part = KINDS[manifest.kind]
        try:
            entity = _entity(manifest, number, cluster, named)
            size = len(json.dumps({manifest.declared_name: entity}))
            if size > room or len(members.get(part, ())) == rules.COUNT_MAX[part]:
                limits = f"{rules.COUNT_MAX[part]} {part}, and {BYTES_MAX} bytes in all"
                raise Flaw("TooMany", f"an account can declare {limits}: delete some")
        except Flaw as flaw:
            flaws[manifest] = flaw.with_traceback(None)
        else:
            room -= size
            members.setdefault(part, {})[manifest.declared_name] = entity
    for kind in KINDS:
        for manifest in [each for each in ordered if each.kind == kind and each not in flaws]:
            entity = members[KINDS[kind]][manifest.declared_name]
            if lack := _lack(entity, named, flaws):
                flaws[manifest] = lack
    if bounding := [each for each in ordered if bounds_account(each)]:
        members[AccountPolicy.KIND] = _account_policies(bounding, members, flaws)
    if cluster is not None and cluster.issuer and "roles" in members:
        members["providers"] = {cluster.issuer: cluster.provider}
    return Declared(members, flaws)


def _account_policies(
    manifests: list[Manifest], members: Members, flaws: dict[Manifest, Flaw]
) -> Members:
    """Return the declaration's account policies, or one that denies all if any has a flaw.

    They are declared a second time here, where no policy made by IAM's API can take their names.
    """
    most = rules.COUNT_MAX[AccountPolicy.KIND]
    for manifest in manifests[most:]:
        flaws[manifest] = Flaw("TooMany", f"at most {most} policies can bound the account")
    flawed = [each for each in manifests if each in flaws]
    for manifest in flawed:
        flaw = flaws[manifest]
        flaws[manifest] = Flaw(flaw.reason, f"{flaw} {_OF_THE_ACCOUNT}", flaw.path)
    if flawed:
        return {flawed[0].name: {"document": DENY_ALL}}
    documents = members[KINDS[POLICY]]
    return {each.name: {"document": documents[each.name]["document"]} for each in manifests}


def _twins(
    manifests: list[Manifest], named: dict[Name, Manifest]
) -> Iterator[tuple[Manifest, Flaw]]:
    """Yield a flaw for both of two manifests with the same name, and fill `named`.

    Neither takes effect, because the other may be the one that is disabled.
    """
    for manifest in manifests:
        first = named.setdefault((manifest.kind, manifest.declared_name.lower()), manifest)
        if first is not manifest:
            same = "access key id" if manifest.kind == KEY else "name"
            for one, other in ((manifest, first), (first, manifest)):
                yield one, Flaw("NameInUse", f"{other} has the same {same}: remove one of them")


def _entity(
    manifest: Manifest, number: str, cluster: Cluster | None, named: Mapping[Name, Manifest]
) -> Members:
    """Return a manifest's members in the declaration. Raises Flaw."""
    entity = members_of(manifest, number, cluster)
    try:
        _, problems = declared.read(
            {KINDS[manifest.kind]: {manifest.declared_name: entity}}, number
        )
    except declared.DeclarationRefused as refused:
        raise Flaw("InvalidSpec", str(refused)) from None
    if problems and manifest.kind == KEY and problems[0].message.startswith("its name"):
        text = "an access key id has at most 128 letters, digits and _.@+-"
        raise Flaw("SecretUnusable", text, ("secretName",))
    if problems:
        raise flaw_of(problems[0].message)

    def own(name: str) -> str:
        """Return the name to refer to, so that no built-in policy replaces a flawed namesake."""
        return name.lower() if name in managed.NAMES and (POLICY, name.lower()) in named else name

    if "attached" in entity:
        entity["attached"] = [own(each) for each in entity["attached"]]
    if "boundary" in entity:
        entity["boundary"] = own(entity["boundary"])
    return entity


def _lack(
    entity: Members, named: Mapping[Name, Manifest], flaws: Mapping[Manifest, Flaw]
) -> Flaw | None:
    for kind, name, path in _names_in(entity):
        if kind == POLICY and managed.name_of(name) in managed.NAMES:
            continue
        found = named.get((kind, name.lower()))
        if found is None:
            known = [each.name for each in named.values() if each.kind == kind]
            known += managed.NAMES if kind == POLICY else ()
            near = hint(name, known) if len(flaws) < HINTS_MAX else ""
            text = f"there is no {kind} {name}, so it is refused everything{near}"
            return Flaw("DependencyUnknown", text, path)
        if found in flaws:
            text = f"it is refused everything until {found} is fixed"
            return Flaw("DependencyInvalid", text, path)
    return None


def _names_in(entity: Members) -> Iterator[tuple[str, str, Path]]:
    for number, name in enumerate(entity.get("attached", ())):
        yield POLICY, name, ("policies", number)
    for number, name in enumerate(entity.get("groups", ())):
        yield GROUP, name, ("groups", number)
    if entity.get("boundary"):
        yield POLICY, entity["boundary"], ("permissionsBoundary",)
    if "user" in entity:
        yield USER, entity["user"], ("user",)
