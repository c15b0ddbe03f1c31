"""Reading a policy's JSON. Whatever is not understood is refused, with its position and the reason.

Nothing is skipped: a member that a reader ignored could be the condition that keeps someone out.
"""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Final

from stator_core.model.policies import vocabulary, wildcards
from stator_core.model.policies.checks import FOR_ALL, FOR_ANY, Condition, Resources
from stator_core.model.policies.context import ATTRIBUTES, LEADING_KEYS, SELECT
from stator_core.model.policies.mistakes import (
    hint,
    impossible,
    quoted,
    unknown_action,
    unknown_key,
)
from stator_core.model.policies.operators import ARN, NULL, OPERATORS, STRING, Operator
from stator_core.model.policies.policy import (
    Kind,
    Policy,
    PolicyRefused,
    PolicyTooLarge,
    Principals,
    Statement,
)
from stator_core.model.policies.principal import root_arn
from stator_core.model.policies.wildcards import Matcher, Template

_SEARCH: Final = "dynamodb:searchvectors"
ALLOW_ALL: Final = '{"Statement":{"Effect":"Allow","Action":"*","Resource":"*"}}'
# A statement may stand for a whole document. The last one denies nobody whom another allows.
DENY_ALL: Final[dict[str, Any]] = {"Effect": "Deny", "Action": "*", "Resource": "*"}
DENY_EVERYBODY: Final[dict[str, Any]] = {**DENY_ALL, "Principal": "*"}
CLOSED: Final[dict[str, Any]] = {  # to all but administrators
    "Effect": "Deny",
    "Principal": "*",
    "Action": "*",
    "Resource": "*",
    "Condition": {"StringNotEquals": {"aws:PrincipalType": "Account"}},
}
TRUST_NOBODY: Final[dict[str, Any]] = {
    "Effect": "Deny",
    "Principal": {"Federated": "none"},
    "Action": "sts:*",
}
TEXT_MAX: Final = 131_072  # characters of any document, white space counted
MANAGED_MAX: Final = 6_144
SIZE_MAX: Final = {
    Kind.IDENTITY: 10_240,  # all inline policies of a role; other uses have lower quotas
    Kind.BOUNDARY: MANAGED_MAX,
    Kind.SESSION: 2_048,
    Kind.ACCOUNT: MANAGED_MAX,
    Kind.RESOURCE: 20_480,
    Kind.TRUST: 4_096,
}

_WHOLE: Final = "the policy"
VERSIONS: Final = ("2012-10-17", "2008-10-17")
STATEMENT_MEMBERS: Final = (
    *("Sid", "Effect", "Principal", "NotPrincipal", "Action", "NotAction"),
    *("Resource", "NotResource", "Condition"),
)
_ACTION: Final = re.compile(r"\*|[\w-]+:[\w*?-]+", re.ASCII)
_PRINCIPAL: Final = re.compile(
    r"arn:aws[\w-]*:(?:iam::\d{12}:(?:root|(?:user|role)/[^*?\s]+)"
    r"|sts::\d{12}:(?:assumed-role|federated-user)/[^*?\s]+)",
    re.ASCII,
)


class _Number(str):
    """A JSON number as it was written."""

    __slots__ = ()


class _Object(dict[str, Any]):
    """A JSON object that remembers a member which it was given twice."""

    def __init__(self, pairs: list[tuple[str, Any]]) -> None:
        self.twice: str | None = None
        for name, value in pairs:
            if name in self:
                self.twice = name
            self[name] = value


def parse(
    document: str | Mapping[str, Any],
    kind: Kind | str,
    *,
    size_max: int | None = None,
    stored: bool = False,
) -> Policy:
    """Return the policy of a JSON text, or of what YAML made of one. Raises PolicyRefused.

    A `stored` document was accepted once, perhaps by a newer version that knows more actions and
    keys. It must be understood, but is not searched for mistakes or measured again.
    """
    kind = Kind(kind)
    text = document if isinstance(document, str) else _text_of(document)
    if len(text) > TEXT_MAX:
        raise PolicyTooLarge(_WHOLE, f"it has {len(text)} characters, and {TEXT_MAX} is the most")
    if not stored:
        _measure(text, kind, size_max or SIZE_MAX[kind])
    top = _json_of(text)
    if isinstance(top, dict) and "Statement" not in top and "Effect" in top:
        top = _Object([("Version", VERSIONS[0]), ("Statement", top)])  # as guides print one
    top = _object(top, _WHOLE, ("Version", "Id", "Statement"))
    version = top.get("Version", VERSIONS[1])
    if version not in VERSIONS:
        raise PolicyRefused("Version", f"it must be {' or '.join(VERSIONS)}")
    if type(top.get("Id", "")) is not str:
        raise PolicyRefused("Id", "it must be a string")
    listed = top.get("Statement", [])
    if listed == []:
        raise PolicyRefused(_WHOLE, "it has no Statement")
    reader = _Reader(kind, version == VERSIONS[0], stored)
    members = listed if isinstance(listed, list) else [listed]
    return Policy(kind, text, tuple(reader.statement(*one) for one in enumerate(members, 1)))


def in_place_of_unreadable(kind: Kind) -> dict[str, Any]:
    """Return the statement that stands for a stored policy of this kind which cannot be read."""
    return {Kind.RESOURCE: DENY_EVERYBODY, Kind.TRUST: TRUST_NOBODY}.get(kind, DENY_ALL)


def _text_of(document: Mapping[str, Any]) -> str:
    try:  # YAML reads `Version: 2012-10-17` as a date.
        return json.dumps(document, default=str, ensure_ascii=False, separators=(",", ":"))
    except TypeError, ValueError, RecursionError:
        raise PolicyRefused(_WHOLE, "it cannot be written as JSON") from None


def _measure(text: str, kind: Kind, most: int) -> None:
    if kind is Kind.RESOURCE:
        size, unit = len(text.encode(errors="replace")), "bytes"
    elif kind is Kind.SESSION:
        size, unit = len(text), "characters"
    else:
        size, unit = sum(map(len, text.split())), "characters without white space"
    if size > most:
        raise PolicyTooLarge(_WHOLE, f"it has {size} {unit}, and {most} is the most")


def _json_of(text: str) -> Any:
    try:
        found = json.loads(text, object_pairs_hook=_Object, parse_int=_Number, parse_float=_Number)
        json.dumps(found, ensure_ascii=False).encode()
    except json.JSONDecodeError as error:
        place = f"line {error.lineno}, column {error.colno}"
        raise PolicyRefused(place, f"this is not JSON: {error.msg.removesuffix(' at')}") from None
    except RecursionError:
        raise PolicyRefused(_WHOLE, "it is nested too deeply") from None
    except UnicodeError:
        raise PolicyRefused(_WHOLE, "it has half of a surrogate pair") from None
    return found


def _object(value: Any, place: str, members: tuple[str, ...] | None = None) -> _Object:
    if not isinstance(value, _Object):
        raise PolicyRefused(place, "it must be a JSON object")
    if value.twice is not None:
        raise PolicyRefused(place, f"it has {quoted(value.twice)} twice")
    for name in value:
        if members is not None and name not in members:
            raise PolicyRefused(place, f"there is no member {quoted(name)}{hint(name, members)}")
    return value


def _strings(value: Any, place: str, scalars: bool = False) -> list[str]:
    listed = value if isinstance(value, list) else [value]
    if not listed:
        raise PolicyRefused(place, "the list is empty")
    if scalars:
        listed = [str(one).lower() if isinstance(one, bool) else one for one in listed]
        listed = [str(one) if isinstance(one, _Number) else one for one in listed]
    if any(type(one) is not str for one in listed):
        raise PolicyRefused(place, "it must be a string or a list of strings")
    return listed


def _either(members: _Object, name: str, place: str) -> tuple[Any, str, bool]:
    """Return the value of `name` or its negation, its position, and whether it is negated."""
    given = [one for one in (name, f"Not{name}") if one in members]
    if len(given) != 1:
        raise PolicyRefused(place, f"it must have either {name} or Not{name}")
    return members[given[0]], f"{place}, {given[0]}", given[0] != name


class _Reader:
    """Reads the statements of one document."""

    def __init__(self, kind: Kind, variables: bool, stored: bool) -> None:
        self._kind = kind
        self._variables = variables
        self._stored = stored
        self._names_principals = kind in (Kind.RESOURCE, Kind.TRUST)
        self._sids: set[str] = set()

    def statement(self, number: int, value: Any) -> Statement:
        place = f"statement {number}"
        members = _object(value, place, STATEMENT_MEMBERS)
        effect = members.get("Effect")
        if self._kind is Kind.RESOURCE and isinstance(effect, str):
            effect = effect.title()  # DynamoDB takes `allow` too.
        if effect not in ("Allow", "Deny"):
            raise PolicyRefused(f"{place}, Effect", "it must be Allow or Deny")
        allows = effect == "Allow"
        statement = Statement(
            number,
            self._sid(members.get("Sid", ""), f"{place}, Sid"),
            allows,
            self._actions(*_either(members, "Action", place)),
            self._resources(members, place),
            self._principals(members, place, allows),
            self._conditions(members.get("Condition", _Object([])), f"{place}, Condition"),
            tuple(_strings(members["Action"], place)) if "Action" in members else (),
        )
        if not allows or statement.keys.isdisjoint((LEADING_KEYS, ATTRIBUTES, SELECT)):
            return statement
        # As at AWS, it allows no search, which lacks these keys and would so pass `ForAllValues:`.
        names = statement.names_action
        return replace(statement, names_action=lambda it: it != _SEARCH and names(it))

    def _sid(self, sid: Any, place: str) -> str:
        if type(sid) is not str:
            raise PolicyRefused(place, "it must be a string")
        if not self._names_principals and not re.fullmatch("[A-Za-z0-9]*", sid):
            raise PolicyRefused(place, "it may have only letters and digits")
        if sid and sid in self._sids:
            raise PolicyRefused(place, f"an earlier statement is called {quoted(sid)} too")
        self._sids.add(sid)
        return sid

    def _actions(self, value: Any, place: str, negated: bool) -> Matcher:
        actions = _strings(value, place)
        for action in dict.fromkeys(actions):
            if not _ACTION.fullmatch(action):
                known = hint(action, vocabulary.actions().values())
                raise PolicyRefused(place, f"{quoted(action)} is not SERVICE:ACTION{known}")
            if not self._stored and (reason := unknown_action(action, self._kind)):
                raise PolicyRefused(place, reason)
        patterns = wildcards.filled([wildcards.template(one.lower()) for one in actions], {})
        listed = wildcards.any_matcher([wildcards.matcher(one) for one in patterns])
        return (lambda action: not listed(action)) if negated else listed

    def _resources(self, members: _Object, place: str) -> Resources | None:
        if self._kind is Kind.TRUST:
            if "Resource" in members or "NotResource" in members:
                raise PolicyRefused(place, "a trust policy has no Resource: it is about its role")
            return None
        value, place, negated = _either(members, "Resource", place)
        templates = []
        for text in _strings(value, place):
            templates.append(self._template(text, place))
            if text != "*" and not (text.startswith("arn:") and _is_arn(templates[-1])):
                form = "arn:PARTITION:SERVICE:REGION:ACCOUNT:RESOURCE"
                raise PolicyRefused(place, f"{quoted(text)} is neither * nor {form}")
        return Resources(templates, negated)

    def _template(self, text: str, place: str) -> Template:
        try:
            pieces = wildcards.template(text, self._variables)
        except ValueError as error:
            raise PolicyRefused(place, f"in {quoted(text)}, {error}") from None
        for key in () if self._stored else sorted(wildcards.variables_of([pieces])):
            if reason := unknown_key(key, as_variable=True):
                raise PolicyRefused(place, reason)
        return pieces

    def _principals(self, members: _Object, place: str, allows: bool) -> Principals | None:
        if not self._names_principals:
            if "Principal" in members or "NotPrincipal" in members:
                raise PolicyRefused(place, "only a resource policy or trust policy has a Principal")
            return None
        value, place, negated = _either(members, "Principal", place)
        if negated and allows:
            raise PolicyRefused(place, "it goes only with Deny")
        if value == "*":
            return Principals(negated, True, frozenset(), frozenset())
        if not isinstance(value, dict) or not value:
            raise PolicyRefused(place, 'it must be "*" or an object such as {"AWS": "ARN"}')
        kinds = _object(value, place, ("AWS", "Federated", "Service", "CanonicalUser"))
        named = {name: _strings(listed, f"{place}, {name}") for name, listed in kinds.items()}
        aws = [root_arn(one) if one.isdecimal() else one for one in named.get("AWS", ())]
        for one in aws:
            if one != "*" and not _PRINCIPAL.fullmatch(one):
                reason = "is not *, an account, or the whole ARN of a user, role or session"
                raise PolicyRefused(f"{place}, AWS", f"{quoted(one)} {reason}")
        federated = frozenset(named.get("Federated", ()))
        if any("*" in one for one in federated):
            raise PolicyRefused(f"{place}, Federated", "a provider is named without wildcards")
        return Principals(negated, "*" in aws, frozenset(aws) - {"*"}, federated)

    def _conditions(self, value: Any, place: str) -> tuple[Condition, ...]:
        conditions: list[Condition] = []
        for name, keys in _object(value, place).items():
            operator = _operator(name, place)
            if not _object(keys, f"{place}, {name}"):
                raise PolicyRefused(f"{place}, {name}", "it has no key")
            for key, values in keys.items():
                here = f"{place}, {name}, {quoted(key)}"
                written = _strings(values, here, scalars=True)
                templates = [self._value(text, operator, here) for text in written]
                condition = Condition(name, operator, key, written, templates)
                if not self._stored and (reason := impossible(condition, conditions)):
                    raise PolicyRefused(here, reason)
                conditions.append(condition)
        return tuple(conditions)

    def _value(self, text: str, operator: Operator, place: str) -> Template:
        wrong = PolicyRefused(place, f"{quoted(text)} is not {operator.type.what}")
        if operator.type not in (STRING, ARN):
            try:
                operator.type.read(text)
            except ValueError:
                raise wrong from None
            return (text,)
        pieces = self._template(text, place)
        if operator.type is ARN and not wildcards.variables_of([pieces]) and not _is_arn(pieces):
            raise wrong
        return pieces


def _operator(name: str, place: str) -> Operator:
    bare = name.removeprefix(f"{FOR_ALL}:" if name.startswith(FOR_ALL) else f"{FOR_ANY}:")
    operator = OPERATORS.get(bare.removesuffix("IfExists"))
    if operator is None or (operator is NULL and bare != "Null"):
        known = [start + one for start in ("", f"{FOR_ALL}:", f"{FOR_ANY}:") for one in OPERATORS]
        raise PolicyRefused(place, f"there is no operator {quoted(name)}{hint(name, known)}")
    return operator


def _is_arn(pieces: Template) -> bool:
    pattern = tuple("x" if isinstance(one, wildcards.Variable) else one for one in pieces)
    return wildcards.arn_fields(pattern) is not None
