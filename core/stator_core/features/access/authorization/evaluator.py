"""Evaluates a required permission against policies, with one cached plan for all like it.

Invariants: a plan is found by everything that it was made of, so none outlives a change; a key that
cannot be known refuses whom it could matter to; only a resource policy's Deny binds an
administrator, and none keeps them from deleting it.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Final

from stator_core.bounded_cache import BoundedCache
from stator_core.errors import AccessDeniedException, ValidationException
from stator_core.features.access.accounts.account import Account
from stator_core.features.access.accounts.entities import Role, User
from stator_core.features.access.authorization.required import Permission, Tags
from stator_core.model.policies import context as keys
from stator_core.model.policies import ineffective
from stator_core.model.policies.bindings import stored_policy
from stator_core.model.policies.context import Context
from stator_core.model.policies.decisions import (
    IN_DOUBT,
    AccessRequest,
    Decision,
    decide,
    statements,
    whole_context,
)
from stator_core.model.policies.normal_form import are_equivalent
from stator_core.model.policies.plans import Plan, plan
from stator_core.model.policies.policy import Kind, PolicyRefused, Statement
from stator_core.model.policies.principal import Principal, PrincipalType
from stator_core.model.policies.renamed_tables import lapsing
from stator_core.model.tables.table import Table
from stator_core.model.values.rules import INVALID

# Both are of ACK's captures: DDB-TABLE-356 and -210 (see docs/differences.md).
IS_PUBLIC: Final = (
    "Resource-based policy grants unbounded access in one or more elements. Please revise the "
    "policy to ensure least-privilege form of access"
)
SHUTS_OUT: Final = (
    "The new resource policy will not allow you to update the resource policy in the future."
)
_UNKNOWN: Final = Decision(
    False, "because its policies ask about a table that only the other Region knows"
)
_SOME_ITEMS: Final = Decision(
    False, "because its policies limit keys or attributes, and this operation can reach any item"
)
# A deleted table's policy can be deleted only after its undeletion.
_FREE_FOR_ADMINISTRATORS: Final = frozenset(
    (
        "dynamodb:DeleteResourcePolicy",
        "dynamodb:StatorListDeletedTables",
        "dynamodb:StatorUndeleteTable",
    )
)


_WITHIN_A_TABLE: Final = frozenset((keys.LEADING_KEYS, keys.ATTRIBUTES))
_PlanName = tuple[Principal, str, str, Tags, str | None, str | None]


class Evaluator:
    def __init__(self, plans_max: int, guard: Callable[[Table], None] | None = None) -> None:
        """`guard` is told each table that lacks the mark of `tables/guard.py`, and needs it."""
        self._guard = guard
        self.plans: BoundedCache[_PlanName, Plan] = BoundedCache(plans_max)

    def plan_of(self, principal: Principal, need: Permission) -> Plan:
        name = principal, need.action, need.resource, need.tags, need.policy, need.owner
        made = self.plans.entries.get(name)
        if made is None:
            policy = None if need.policy is None else stored_policy(need.policy)
            fixed = need.resource_keys
            made = self.plans.put(name, plan(principal, need.action, need.resource, policy, fixed))
        table = need.table
        if self._guard and table and not table.is_guarded and made.needs & _WITHIN_A_TABLE:
            self._guard(table)
        return made

    def refusal(
        self, principal: Principal, need: Permission, setting: Context
    ) -> AccessDeniedException | None:
        """Return the error that refuses `need`, or None if it is allowed.

        `setting` has the condition keys of the connection, the Region and the time.
        """
        error = self._refusal(principal, need, setting)
        return (
            AccessDeniedException(f"{error.message}{need.note}") if error and need.note else error
        )

    def _refusal(
        self, principal: Principal, need: Permission, setting: Context
    ) -> AccessDeniedException | None:
        is_root = principal.type is PrincipalType.ROOT and principal.session_policies is None
        if is_root and (need.policy is None or need.action in _FREE_FOR_ADMINISTRATORS):
            return None
        if need.new_name and (error := _lapse(principal, need)):
            return error
        if need.is_implied or (need.implied_by and self._is_implied(principal, need, setting)):
            # A policy in another Region names the caller's account by that Region's number.
            there = replace(principal, account=need.account or principal.account)
            return _denial(there, need, setting)
        made = self.plan_of(principal, need)
        if made.always:
            return None
        context = {**setting, **need.keys}
        if lacking := {key for key in made.needs if need.lacks(key)}:
            decision = _for_lack_of(lacking, need)
        elif made.allows(context):
            return None
        elif (decision := made.decision(context)).allowed:
            decision = IN_DOUBT
        elif is_root and not decision.denied and decision is not IN_DOUBT:
            # A table keeps its ARN where the server is started with another account.
            return _denial(principal, need, setting)
        if need.table is None and need.account not in ("", principal.account):
            return AccessDeniedException("Access is denied")  # There is no other account here.
        return AccessDeniedException(decision.message(principal, made.ask))

    def _is_implied(self, principal: Principal, need: Permission, setting: Context) -> bool:
        """Return whether a policy allows `need.implied_by` by its exact name.

        Session policies and boundaries grant nothing, so the actions that they name do not count.
        """
        decision = self.plan_of(principal, need.of_action(need.implied_by)).decision(setting)
        granting = (it for it in decision.matches if it.kind in (Kind.IDENTITY, Kind.RESOURCE))
        named = {action.lower() for each in granting for action in each.statement.actions}
        return decision.allowed and need.implied_by.lower() in named


def _denial(
    principal: Principal, need: Permission, setting: Context
) -> AccessDeniedException | None:
    """Return the error if a Deny stops `need`, or None. No Allow is required.

    A Deny that reads an unknown key refuses if the rest of it matches. It is passed over only if it
    reads tags that were looked up in vain, so that a lost Region stops nothing.
    """
    ask = AccessRequest(need.action, need.resource, {**setting, **need.resource_keys, **need.keys})
    policy = None if need.policy is None else stored_policy(need.policy)
    decision = decide(principal, ask, policy)
    denies = (it.statement for it in decision.matches if not it.statement.allows)
    if decision is IN_DOUBT or any(not any(map(need.lacks, it.keys)) for it in denies):
        return AccessDeniedException(decision.message(principal, ask))
    for match in statements(principal, policy):
        one = match.statement
        if match.part is None or one.allows or not one.names_action(need.action.lower()):
            continue
        lacking = {key for key in one.keys if need.lacks(key)}
        if not lacking or (need.is_unanswered and _has_tags(lacking)):
            continue
        if one.may_apply(need.resource, whole_context(principal, ask), lacking):
            return AccessDeniedException(_for_lack_of(lacking, need).message(principal, ask))
    return None


def _has_tags(lacking: set[str]) -> bool:
    return any(key.startswith(keys.RESOURCE_TAG) for key in lacking)


def _for_lack_of(lacking: set[str], need: Permission) -> Decision:
    return _SOME_ITEMS if need.is_of_any_item and not _has_tags(lacking) else _UNKNOWN


def _lapse(principal: Principal, need: Permission) -> AccessDeniedException | None:
    new_arn = f"{need.resource.rpartition('/')[0]}/{need.new_name}"
    if (match := lapsing(principal, need.resource, new_arn)) is None:
        return None
    reason = (
        f"with an explicit deny or a NotResource in its {match.kind} policy that would end under "
        f"the name {need.new_name}. Keep the table's own name"
    )
    ask = AccessRequest(need.action, need.resource)
    return AccessDeniedException(Decision(False, reason).message(principal, ask))


def check_principals(document: str, account: Account) -> None:
    """Raise ValidationException if a policy names a user or role that this account lacks."""
    head = f"arn:aws:iam::{account.number}:"
    for arn in stored_policy(document).principal_arns:
        kind = {"user": User, "role": Role}.get(arn.removeprefix(head).partition("/")[0])
        if kind is not None and account.at(kind, arn) is None:
            raise ValidationException(f"{INVALID}Invalid principal in policy document.")


def check_effective(document: str, arn: str, account: str) -> None:
    """Raise ValidationException for a Deny that cannot apply to the table or stream of `arn`."""
    try:
        ineffective.check(stored_policy(document), account, arn)
    except PolicyRefused as refused:
        raise ValidationException(f"{INVALID}Invalid policy document: {refused}") from None


def check_not_public(document: str, present: str | None) -> None:
    """Raise ValidationException for an Allow of everybody that nothing in its policy narrows.

    The `present` policy may always be put again, since that changes nothing.
    """
    of_strangers = [
        each
        for each in stored_policy(document).statements
        if each.principals and (each.principals.everyone or each.principals.negated)
    ]
    denials = [each for each in of_strangers if not each.allows]

    def is_narrowed(allowing: Statement) -> bool:
        actions = [each.lower() for each in allowing.actions or ("dynamodb:*",)]
        is_denied = all(any(it.names_action(action) for it in denials) for action in actions)
        return is_denied or bool(allowing.conditions)

    is_public = any(each.allows and not is_narrowed(each) for each in of_strangers)
    if is_public and not are_equivalent(document, present or ""):
        raise ValidationException(IS_PUBLIC)


def check_not_shut_out(
    principal: Principal, need: Permission, document: str, setting: Context
) -> None:
    """Raise AccessDeniedException if the policy would refuse this PutResourcePolicy."""
    context = {**setting, **need.resource_keys}
    decision = decide(
        principal, AccessRequest(need.action, need.resource, context), stored_policy(document)
    )
    if decision.denied or not (decision.allowed or principal.type is PrincipalType.ROOT):
        raise AccessDeniedException(SHUTS_OUT)
