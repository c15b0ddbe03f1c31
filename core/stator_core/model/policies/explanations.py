"""Explains a decision: for each statement, whether it applies, or what does not match."""

from __future__ import annotations

import json
import re
from dataclasses import dataclass
from typing import Any, Final

from stator_core.model.policies import vocabulary
from stator_core.model.policies.checks import Condition
from stator_core.model.policies.context import Context, values_of
from stator_core.model.policies.decisions import (
    AccessRequest,
    Decision,
    Match,
    decide,
    statements,
    whole_context,
)
from stator_core.model.policies.policy import Policy
from stator_core.model.policies.principal import Principal

_BRACE: Final = re.compile(r'"(?>(?:[^"\\]|\\.)*)"|[{}]')


@dataclass(frozen=True, slots=True)
class Finding:
    """Why a statement applies or not.

    `unmatched` is the first of Principal, Resource and Condition that fails, or None.
    """

    match: Match
    unmatched: str | None
    failed: tuple[Condition, ...] = ()


@dataclass(frozen=True, slots=True)
class Explanation:
    """A decision with its reasons. `findings` has every statement that names the action."""

    ask: AccessRequest
    context: Context
    decision: Decision
    findings: tuple[Finding, ...]

    @property
    def verdict(self) -> str:
        """The decision in the words of IAM's simulator."""
        if self.decision.allowed:
            return "allowed"
        return "explicitDeny" if self.decision.denied else "implicitDeny"

    @property
    def missing_keys(self) -> list[str]:
        """The keys that the statements about this request read, and that it lacks."""
        read: dict[str, str] = {}
        for finding in self.findings:
            statement = finding.match.statement
            if finding.unmatched != "Principal" and statement.resources is not None:
                read |= {key: _spelled(key) for key in sorted(statement.resources.variables)}
            for condition in (
                statement.conditions if finding.unmatched in (None, "Condition") else ()
            ):
                read |= {key: _spelled(key) for key in sorted(condition.variables)}
                read[condition.key] = condition.written_key
        return [name for key, name in read.items() if not values_of(self.context.get(key))]

    def to_json(self) -> dict[str, Any]:
        return {
            "Action": self.ask.action,
            "Resource": self.ask.resource,
            "Decision": self.verdict,
            "Reason": self.decision.reason,
            "Statements": [self._finding(finding) for finding in self.findings],
            "MissingKeys": self.missing_keys,
        }

    def _finding(self, finding: Finding) -> dict[str, Any]:
        match, statement = finding.match, finding.match.statement
        return {
            "PolicyKind": str(match.kind),
            "PolicyName": match.named.name,
            "Number": statement.number,
            "Sid": statement.sid,
            "Effect": "Allow" if statement.allows else "Deny",
            "Unmatched": finding.unmatched,
            "FailedConditions": [self._failed(condition) for condition in finding.failed],
        }

    def _failed(self, condition: Condition) -> dict[str, Any]:
        def values(key: str) -> list[str]:
            return list(values_of(self.context.get(key)))

        return {
            "Operator": condition.name,
            "Key": condition.written_key,
            "Values": condition.written,
            "Variables": {_spelled(key): values(key) for key in sorted(condition.variables)},
            "RequestValues": values(condition.key),
        }


def explain(
    principal: Principal, ask: AccessRequest, resource_policy: Policy | None = None
) -> Explanation:
    context = whole_context(principal, ask)
    findings = tuple(
        _finding(match, ask.resource, context)
        for match in statements(principal, resource_policy)
        if match.statement.names_action(ask.action.lower())
    )
    return Explanation(ask, context, decide(principal, ask, resource_policy), findings)


def _finding(match: Match, resource: str, context: Context) -> Finding:
    statement = match.statement
    if match.part is None:
        return Finding(match, "Principal")
    if statement.resources is not None and not statement.resources.cover(resource, context):
        return Finding(match, "Resource")
    failed = tuple(one for one in statement.conditions if not one.holds(context))
    return Finding(match, "Condition" if failed else None, failed)


def _spelled(key: str) -> str:
    return vocabulary.KEYS.get(key, key)


def spans(policy: Policy) -> list[tuple[int, int]]:
    """Return the offsets of each statement's two braces in the policy's text."""
    depth = 1 if "Statement" in json.loads(policy.text, parse_int=str) else 0
    opened: list[int] = []
    found = []
    for token in _BRACE.finditer(policy.text):
        if token[0] == "{":
            opened.append(token.start())
        elif token[0] == "}":
            start = opened.pop()
            if len(opened) == depth:
                found.append((start, token.start()))
    return found
