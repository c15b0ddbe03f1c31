"""The state of one IAM request: what it reads, the changes it collects, and its pages.

AWS: IAM API Reference.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from typing import Final

from stator_core.errors import ValidationException
from stator_core.features.access.accounts import rules
from stator_core.features.access.accounts.account import Account
from stator_core.features.access.accounts.actions import find
from stator_core.features.access.accounts.entities import BUILT_IN, Entity, ManagedPolicy, Provider
from stator_core.features.access.accounts.references import References
from stator_core.features.access.accounts.rules import over_quota, refused
from stator_core.json_types import Members
from stator_core.model.policies import ineffective
from stator_core.model.policies.documents import parse
from stator_core.model.policies.policy import Kind, Policy, PolicyRefused, PolicyTooLarge
from stator_core.services import ServiceError

PAGE_ITEMS: Final = 100


@dataclass(slots=True)
class Call:
    """The state of one IAM request.

    `noise` is 64 random bytes. `last_use` returns the members of a key's `account_cache.Use`.
    `resource_policies` returns the policies of tables and streams, each after its table's name.
    `changes`, by kind and name, must be made together; None removes an entity.
    """

    account: Account
    references: References
    access_key: str
    now: int
    noise: bytes
    last_use: Callable[[str], Members | None]
    resource_policies: Callable[[], Iterable[tuple[str, str]]] = tuple
    changes: dict[tuple[str, str], Entity | None] = field(default_factory=dict)

    def get[E: Entity](self, kind: type[E], called: str) -> E:
        """Return an entity by its name, or a policy or provider by its ARN. Raises NoSuchEntity."""
        found = find(self.account, kind, called)
        if isinstance(found, kind):
            return found
        if issubclass(kind, ManagedPolicy):
            raise refused("NoSuchEntity", f"Policy {called} does not exist or is not attachable.")
        if issubclass(kind, Provider):
            raise refused("NoSuchEntity", f"OpenIDConnect Provider not found for arn {called}")
        raise refused("NoSuchEntity", f"The {kind.WORD} with name {called} cannot be found.")

    def add(self, entity: Entity) -> None:
        self.check_free(type(entity), entity.name)
        most = rules.COUNT_MAX[entity.KIND]
        if self.references.made[entity.KIND] >= most:
            raise over_quota(f"{entity.KIND.title()}PerAccount", most)
        self.put(entity)

    def put(self, entity: Entity) -> None:
        check_changeable(entity)
        self.changes[entity.KIND, entity.name] = entity

    def remove(self, entity: Entity) -> None:
        check_changeable(entity)
        self.changes[entity.KIND, entity.name] = None

    def check_free(self, kind: type[Entity], name: str) -> None:
        owner = self.account.find(kind, name)
        if owner is None:
            return
        if kind is ManagedPolicy:
            message = f"A policy called {name} already exists. Duplicate names are not allowed."
        elif kind is Provider:
            message = f"Provider with url https://{name} already exists."
        else:
            message = f"{kind.WORD.title()} with name {name} already exists."
        how = " It is declared in a file or by an object." if owner.is_declared else ""
        raise refused("EntityAlreadyExists", message + how)


def check_changeable(entity: Entity) -> None:
    if isinstance(entity, ManagedPolicy) and entity.name.startswith(BUILT_IN):
        raise refused("AccessDenied", "Cannot change a policy that is built in.")
    if entity.is_declared:
        message = f"The {entity.WORD} {entity.name} is declared in a file or by an object."
        raise refused("UnmodifiableEntity", f"{message} Change it there.")


def checked(
    call: Call, document: str, kind: Kind, too_large: ServiceError, most: int | None = None
) -> Policy:
    try:
        policy = parse(document, kind, size_max=most)
        ineffective.check(policy, call.account.number)
        return policy
    except PolicyTooLarge:
        raise too_large from None
    except PolicyRefused as error:
        raise refused("MalformedPolicyDocument", str(error)) from None


def page[T](
    body: Members,
    member: str,
    items: Iterable[T],
    name: Callable[[T], str],
    shown: Callable[[T], object],
) -> Members:
    """Return one page of a listing, sorted by name.

    The marker names the page's last item, so paging goes on correctly while items are added or
    deleted.
    """
    try:
        after = bytes.fromhex(body.get("Marker", "")).decode()
    except ValueError:
        raise ValidationException("Invalid Marker.") from None
    left = sorted((each for each in items if name(each) > after), key=name)
    taken = left[: body.get("MaxItems", PAGE_ITEMS)]
    answer: Members = {member: [*map(shown, taken)], "IsTruncated": len(left) > len(taken)}
    if answer["IsTruncated"]:
        answer["Marker"] = name(taken[-1]).encode().hex()
    return answer


def page_of[E: Entity](
    body: Members, member: str, entities: Iterable[E], shown: Callable[[E], object]
) -> Members:
    """Return one page of the entities under the request's PathPrefix, sorted by name."""
    under = (each for each in entities if each.path.startswith(body.get("PathPrefix", "/")))
    return page(body, member, under, lambda each: each.name, shown)
