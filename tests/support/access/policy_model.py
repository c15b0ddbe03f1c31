"""A slow, plain model of how policies are evaluated. It reads the JSON anew for every question.

It shares no code with the product: patterns become regular expressions, and the rules are `if`s.
"""

from __future__ import annotations

import base64
import ipaddress
import re
from dataclasses import dataclass
from datetime import datetime
from fractions import Fraction

SETS = ("dynamodb:leadingkeys", "dynamodb:attributes", "aws:tagkeys")


@dataclass
class Someone:
    type: str
    arn: str
    account: str
    role: str | None
    policies: list[dict]
    boundary: dict | None
    session: list[dict] | None


def listed(value) -> list:
    return list(value) if isinstance(value, list | tuple) else [value]


def characters(text: str, context: dict, variables: bool) -> list[tuple[str, bool]] | None:
    """Each character and whether it is a wildcard; None if a variable has no value."""
    found = []
    for number, part in enumerate(re.split(r"\$\{(.*?)\}", text) if variables else [text]):
        if number % 2 == 0:
            found += [(one, one in "*?") for one in part]
            continue
        key, comma, default = part.partition(", ")
        value = key if key in ("*", "?", "$") else context.get(key.lower())
        if value is None and comma:
            value = default[1:-1].replace("''", "'")
        if not isinstance(value, str):
            return None
        found += [(one, False) for one in value]
    return found


def like(pattern: list[tuple[str, bool]], text: str) -> bool:
    pieces = [{"*": ".*", "?": "."}[one] if wild else re.escape(one) for one, wild in pattern]
    return re.fullmatch("".join(pieces), text, re.DOTALL) is not None


def arn_like(pattern: list[tuple[str, bool]], arn: str) -> bool:
    if pattern == [("*", True)]:
        return True
    fields: list[list] = [[]]
    for one in pattern:
        if one[0] == ":" and len(fields) < 6:
            fields.append([])
        else:
            fields[-1].append(one)
    while len(fields) < 6 and pattern[-1:] == [("*", True)]:
        fields.append([("*", True)])
    parts = arn.split(":", 5)
    return len(parts) == len(fields) == 6 and all(map(like, fields, parts))


def quantity(text: str, name: str) -> Fraction:
    if name.startswith("Date") and "T" in text:
        return Fraction(datetime.fromisoformat(text).timestamp())
    return Fraction(text)


def related(name: str, given: str, wanted: str, context: dict, variables: bool) -> bool:
    """For a positive operator. Raises ValueError if the request's value is of another type."""
    if name.startswith(("String", "Arn")):
        pattern = characters(wanted, context, variables)
        if name.startswith("Arn") and len(given.split(":")) < 6:
            raise ValueError(given)
        if pattern is None:
            return False
        text = "".join(one for one, _ in pattern)
        return {
            "StringEquals": given == text,
            "StringEqualsIgnoreCase": given.lower() == text.lower(),
            "StringLike": like(pattern, given),
        }.get(name, arn_like(pattern, given))
    if name == "Bool":
        return given.lower() == wanted.lower()
    if name == "BinaryEquals":
        return base64.b64decode(given, validate=True) == base64.b64decode(wanted)
    if name == "IpAddress":
        return address(given) in ipaddress.ip_network(wanted, strict=False)
    left, right = quantity(given, name), quantity(wanted, name)
    if left == right:
        return name.endswith("Equals")
    return ("Less" if left < right else "Greater") in name


def address(text: str):
    return ipaddress.ip_address(text.removeprefix("::ffff:"))


def satisfies(name: str, given: str, wanted: list[str], context: dict, variables: bool) -> bool:
    try:
        if name == "NotIpAddress":
            if address(given).version not in [6 if ":" in one else 4 for one in wanted]:
                return False
        hits = [related(name.replace("Not", ""), given, one, context, variables) for one in wanted]
    except ValueError:
        return False
    return not any(hits) if "Not" in name else any(hits)


def holds(operator: str, key: str, wanted: list[str], context: dict, variables: bool) -> bool:
    quantifier, _, name = operator.removesuffix("IfExists").rpartition(":")
    given = listed(context.get(key.lower(), []))
    if not given:
        if operator.endswith("IfExists") or quantifier == "ForAllValues":
            return True
        if quantifier == "ForAnyValue":
            return False
        if name == "Null":
            return "true" in wanted
        return "Not" in name and key.lower() not in SETS
    if name == "Null":
        return "false" in wanted
    if not quantifier and key.lower() in SETS:
        return False
    each = [satisfies(name, one, wanted, context, variables) for one in given]
    if quantifier == "ForAllValues" or (not quantifier and "Not" in name):
        return all(each)
    return any(each)


def applying(document: dict, effect: str, action: str, resource: str, context: dict) -> list[dict]:
    variables = document.get("Version") == "2012-10-17"
    found = []
    for statement in listed(document["Statement"]):
        actions = listed(statement.get("Action", statement.get("NotAction")))
        named = any(like(characters(one.lower(), {}, False), action.lower()) for one in actions)
        resources = listed(statement.get("Resource", statement.get("NotResource", "*")))
        patterns = [characters(one, context, variables) for one in resources]
        covered = any(one is not None and arn_like(one, resource) for one in patterns)
        met = all(
            holds(operator, key, listed(wanted), context, variables)
            for operator, keys in statement.get("Condition", {}).items()
            for key, wanted in keys.items()
        )
        if statement["Effect"] == effect and met:
            if named == ("Action" in statement) and covered != ("NotResource" in statement):
                found.append(statement)
    return found


def whom(statement: dict, who: Someone) -> set[str]:
    """As what a statement of a resource's policy names this principal."""
    value = statement.get("Principal", statement.get("NotPrincipal"))
    value = {"AWS": "*"} if value == "*" else value
    names = listed(value.get("AWS", []))
    if who.type == "WebIdentityUser":
        hit = who.arn in listed(value.get("Federated", []))
        hit = hit or ("*" in names and statement["Effect"] == "Deny")
        return {"self"} if hit == ("Principal" in statement) else set()
    account = who.account in names or f"arn:aws:iam::{who.account}:root" in names
    itself = who.arn in names or (who.type == "Root" and account)
    if "NotPrincipal" in statement:
        spared = "*" in names or (account and itself and (not who.role or who.role in names))
        return set() if spared and who.boundary is None else {"self"}
    levels = {"self": itself or "*" in names, "role": who.role in names, "account": account}
    return {level for level, named in levels.items() if named}


def verdict(
    who: Someone, action: str, resource: str, context: dict, policy: dict | None, trust: bool
) -> str:
    """`allowed`, or the kind of the first policy that denies, or `nothing allows`."""

    def says(effect: str, documents: list[dict]) -> bool:
        return any(applying(one, effect, action, resource, context) for one in documents)

    def names(effect: str) -> set[str]:
        found = applying(policy, effect, action, resource, context) if policy else []
        return {level for statement in found for level in whom(statement, who)}

    if says("Deny", who.policies):
        return "identity"
    if names("Deny"):
        return "trust" if trust else "resource"
    if says("Deny", who.session or []):
        return "session"
    if who.boundary and says("Deny", [who.boundary]):
        return "boundary"
    named = names("Allow")
    within = who.session is None or says("Allow", who.session)
    within = within and (who.boundary is None or says("Allow", [who.boundary]))
    own = (who.type == "Root" or says("Allow", who.policies)) and within
    if who.type == "WebIdentityUser":
        allowed = "self" in named
    elif resource != "*" and resource.split(":")[4] != who.account:
        allowed = own and bool(named)
    elif "self" in named or ("role" in named and within):
        allowed = True
    else:
        allowed = own and ("account" in named or not (trust and policy))
    return "allowed" if allowed else "nothing allows"
