"""Matches a statement's resources and conditions against a request's context.

Each is compiled when the policy is read. One with variables is compiled when their values are
known, which for the principal's keys is once for each plan.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from stator_core.model.policies import wildcards
from stator_core.model.policies.context import SETS, Context, values_of
from stator_core.model.policies.operators import NULL, Operator
from stator_core.model.policies.wildcards import Matcher, Template

type Test = Callable[[Context], bool]

FOR_ALL: Final = "ForAllValues"
FOR_ANY: Final = "ForAnyValue"


class Resources:
    """A statement's Resource, or its NotResource if `negated`."""

    __slots__ = ("_fixed", "negated", "templates", "variables")

    def __init__(self, templates: list[Template], negated: bool) -> None:
        self.templates = templates
        self.negated = negated
        self.variables = wildcards.variables_of(templates)
        self._fixed = None if self.variables else self._matcher({})

    def cover(self, resource: str, context: Context) -> bool:
        return (self._fixed or self._matcher(context))(resource) != self.negated

    def _matcher(self, context: Context) -> Matcher:
        patterns = wildcards.filled(self.templates, context)
        return wildcards.any_matcher([wildcards.arn_matcher(one) for one in patterns])


class Condition:
    """One key under one operator. `name`, `written_key` and `written` are the policy's words."""

    def __init__(
        self,
        name: str,
        operator: Operator,
        written_key: str,
        written: list[str],
        templates: list[Template],
    ) -> None:
        self.name = name
        self.operator = operator
        self.quantifier = name.rpartition(":")[0]
        self.if_exists = name.endswith("IfExists")
        self.written_key = written_key
        self.key = written_key.lower()
        self.written = written
        self.templates = templates
        self.variables = wildcards.variables_of(templates)
        self._fixed = None if self.variables else self._compiled({})

    def holds(self, context: Context) -> bool:
        return self.test(context)(context)

    def test(self, variables: Context) -> Test:
        """Return the condition with these values for its variables. It reads only its own key."""
        return self._fixed or self._compiled(variables)

    def _compiled(self, variables: Context) -> Test:
        key = self.key
        matches = self.operator.matcher(wildcards.filled(self.templates, variables))
        absent = self._without_the_key(matches)
        if self.operator is NULL:
            present = matches("false")
            return lambda context: present if values_of(context.get(key)) else absent
        if key in SETS and not self.quantifier:
            return lambda context: absent and not values_of(context.get(key))
        every = self.quantifier == FOR_ALL or (not self.quantifier and self.operator.negated)
        together = all if every else any

        def test(context: Context) -> bool:
            value = context.get(key)
            if isinstance(value, str):
                return matches(value)
            if not value:
                return absent
            return matches(value[0]) if len(value) == 1 else together(map(matches, value))

        return test

    def _without_the_key(self, matches: Matcher) -> bool:
        if self.if_exists or self.quantifier:
            return self.if_exists or self.quantifier == FOR_ALL
        if self.operator is NULL:
            return matches("true")
        return self.operator.negated and self.key not in SETS
