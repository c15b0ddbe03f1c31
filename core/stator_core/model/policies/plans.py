"""A precomputed decision for all requests of one principal, action and resource.

Whatever the fixed keys settle is folded away. What is left is nothing, or a test of a few keys.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import NamedTuple

from stator_core.model.policies.checks import Condition, Test
from stator_core.model.policies.context import Context
from stator_core.model.policies.decisions import (
    AccessRequest,
    Decision,
    decide,
    statements,
    ways,
    whole_context,
)
from stator_core.model.policies.policy import Policy, Statement
from stator_core.model.policies.principal import Principal, is_principal_key


@dataclass(frozen=True, slots=True)
class Plan:
    """A precomputed decision.

    `always` is True or False if no request can change the answer, and `needs` is then empty.
    Otherwise `allows` takes a context with those of `needs` that the request has.
    """

    always: bool | None
    needs: frozenset[str]
    allows: Test
    principal: Principal
    ask: AccessRequest
    resource_policy: Policy | None

    def decision(self, context: Context) -> Decision:
        """Decide the slow way, to find a refusal's reason.

        Keys beyond `needs` can change only the reason.
        """
        ask = AccessRequest(self.ask.action, self.ask.resource, {**context, **self.ask.context})
        return decide(self.principal, ask, self.resource_policy)


class _Open(NamedTuple):
    test: Test
    needs: frozenset[str]


type _Answer = bool | _Open


def plan(
    principal: Principal,
    action: str,
    resource: str,
    resource_policy: Policy | None = None,
    fixed: Context | None = None,
) -> Plan:
    """Make a plan. `fixed` has the keys that all its requests share, with None for absent ones."""
    ask = AccessRequest(action, resource, dict(fixed or {}))
    try:
        answer = _answer(principal, ask, resource_policy)
    except Exception:  # noqa: BLE001  # An error refuses.
        answer = False
    if isinstance(answer, bool):
        always = answer
        return Plan(always, frozenset(), lambda _: always, principal, ask, resource_policy)
    test = answer.test

    def allows(context: Context) -> bool:
        try:
            return test(context)
        except Exception:  # noqa: BLE001  # Likewise.
            return False

    return Plan(None, answer.needs, allows, principal, ask, resource_policy)


def _answer(principal: Principal, ask: AccessRequest, resource_policy: Policy | None) -> _Answer:
    action, known = ask.action.lower(), whole_context(principal, ask)
    found = [
        (match, _applies(match.statement, ask.resource, known))
        for match in statements(principal, resource_policy)
        if match.part is not None and match.statement.names_action(action)
    ]
    denied = _any([answer for match, answer in found if not match.statement.allows])
    allows = [(match.part, answer) for match, answer in found if match.statement.allows]
    by_way = [
        _all([_any([answer for part, answer in allows if part is wanted]) for wanted in way])
        for way in ways(principal, ask.resource, resource_policy)
    ]
    granted = _any(by_way)
    return _all([granted, _not(denied)])


def _applies(statement: Statement, resource: str, known: Context) -> _Answer:
    covered: _Answer = True
    if (resources := statement.resources) is not None:
        if needs := _unknown(resources.variables, known):
            covered = _Open(lambda asked: resources.cover(resource, {**asked, **known}), needs)
        elif not resources.cover(resource, known):
            return False
    return _all([covered, *[_holds(condition, known) for condition in statement.conditions]])


def _holds(condition: Condition, known: Context) -> _Answer:
    needs = _unknown({condition.key, *condition.variables}, known)
    if not needs:
        return condition.holds(known)
    if _unknown(condition.variables, known):
        return _Open(lambda asked: condition.holds({**asked, **known}), needs)
    return _Open(condition.test(known), needs)


def _unknown(keys: Iterable[str], known: Context) -> frozenset[str]:
    return frozenset(key for key in keys if key not in known and not is_principal_key(key))


def _not(answer: _Answer) -> _Answer:
    if isinstance(answer, bool):
        return not answer
    test = answer.test
    return _Open(lambda context: not test(context), answer.needs)


def _all(answers: Iterable[_Answer]) -> _Answer:
    return _until(False, answers)


def _any(answers: Iterable[_Answer]) -> _Answer:
    return _until(True, answers)


def _until(deciding: bool, answers: Iterable[_Answer]) -> _Answer:
    """Combine answers: the result is `deciding` if one of them is, and otherwise its opposite."""
    left: list[_Open] = []
    for answer in answers:
        if isinstance(answer, _Open):
            left.append(answer)
        elif answer == deciding:
            return deciding
    if len(left) <= 1:
        return left[0] if left else not deciding
    tests = [one.test for one in left]

    def test(context: Context) -> bool:
        for one in tests:
            if one(context) == deciding:
                return deciding
        return not deciding

    return _Open(test, frozenset().union(*[one.needs for one in left]))
