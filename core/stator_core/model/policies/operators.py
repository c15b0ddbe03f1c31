"""The operators of conditions: how each compares one value of a request with a policy's values.

A value of the request that is not of the operator's type satisfies neither it nor its negation.
"""

from __future__ import annotations

import base64
import functools
import ipaddress
import operator
import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from typing import Any, Final

from stator_core.model.policies import wildcards
from stator_core.model.policies.wildcards import Matcher, Pattern, plain

_NUMBER: Final = re.compile(r"[-+]?(?:\d++\.?\d*+|\.\d++)(?:[eE][-+]?\d{1,4})?", re.ASCII)
_EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)


def _number(text: str) -> Decimal:
    if not _NUMBER.fullmatch(text):
        raise ValueError(text)
    return Decimal(text)


def _moment(text: str) -> Decimal:
    if _NUMBER.fullmatch(text):
        return Decimal(text)
    moment = datetime.fromisoformat(f"{text}-01" if len(text) == len("2030-01") else text)
    since = moment.replace(tzinfo=moment.tzinfo or UTC) - _EPOCH
    return Decimal(since // timedelta(microseconds=1)).scaleb(-6)


def _truth(text: str) -> bool:
    return ("false", "true").index(text.lower()) == 1


def _bytes(text: str) -> bytes:
    return base64.b64decode(text, validate=True)


def _network(text: str) -> ipaddress.IPv4Network | ipaddress.IPv6Network:
    network = ipaddress.ip_network(text, strict=False)
    if isinstance(network, ipaddress.IPv6Network) and network.network_address.ipv4_mapped:
        raise ValueError(text)
    return network


@functools.lru_cache(maxsize=1024)
def _address(text: str) -> ipaddress.IPv4Address | ipaddress.IPv6Address:
    address = ipaddress.ip_address(text)
    return (isinstance(address, ipaddress.IPv6Address) and address.ipv4_mapped) or address


@dataclass(frozen=True, slots=True)
class Type:
    """What an operator compares. `read` raises ValueError for a policy's value that is not one."""

    what: str
    read: Callable[[str], Any] = str


STRING: Final = Type("a string")
ARN: Final = Type("an ARN")
NUMBER: Final = Type("a number", _number)
DATE: Final = Type("a time such as 2030-01-31T12:00:00Z, or seconds since 1970", _moment)
TRUTH: Final = Type("true or false", _truth)
BINARY: Final = Type("base64", _bytes)
ADDRESS: Final = Type("an address or a range such as 10.0.0.0/8 or 2001:db8::/32", _network)


@dataclass(frozen=True, slots=True)
class Operator:
    """A condition's operator.

    `relation` must hold between the request's value and one of the policy's, or with none if
    `negated`.
    """

    type: Type
    relation: str
    negated: bool = False

    def matcher(self, patterns: Sequence[Pattern]) -> Matcher:
        """Return whether one value of a request satisfies the operator."""
        if self.type is ADDRESS:
            return _within([_network(plain(one)) for one in patterns], self.negated)
        if self.type not in (STRING, ARN):
            return self._comparison([self.type.read(plain(one)) for one in patterns])
        found = self._text_matcher(patterns)
        negated = self.negated
        if self.type is ARN:
            return lambda text: text.count(":") >= 5 and found(text) != negated
        return (lambda text: not found(text)) if negated else found

    def _text_matcher(self, patterns: Sequence[Pattern]) -> Matcher:
        if self.relation == "eq":
            return frozenset(map(plain, patterns)).__contains__
        if self.relation == "folded":
            folded = frozenset(plain(one).lower() for one in patterns)
            return lambda text: text.lower() in folded
        make = wildcards.arn_matcher if self.type is ARN else wildcards.matcher
        return wildcards.any_matcher([make(one) for one in patterns])

    def _comparison(self, bounds: list[Any]) -> Matcher:
        read, related, negated = self.type.read, getattr(operator, self.relation), self.negated

        def matches(text: str) -> bool:
            try:
                value = read(text)
            except ValueError:
                return False
            return any(related(value, bound) for bound in bounds) != negated

        return matches


def _within(networks: list[Any], negated: bool) -> Matcher:
    """Return a matcher of IP ranges.

    An address of a family of which no range is listed is neither inside nor outside.
    """
    families = {version: [n for n in networks if n.version == version] for version in (4, 6)}

    def matches(text: str) -> bool:
        try:
            address = _address(text)
        except ValueError:
            return False
        ranges = families[address.version]
        return bool(ranges) and any(address in network for network in ranges) != negated

    return matches


_ORDER: Final = {
    "Equals": "eq",
    "NotEquals": "eq",
    "LessThan": "lt",
    "LessThanEquals": "le",
    "GreaterThan": "gt",
    "GreaterThanEquals": "ge",
}
NULL: Final = Operator(TRUTH, "eq")  # compares whether the key is absent
OPERATORS: Final[dict[str, Operator]] = {
    "StringEquals": Operator(STRING, "eq"),
    "StringNotEquals": Operator(STRING, "eq", negated=True),
    "StringEqualsIgnoreCase": Operator(STRING, "folded"),
    "StringNotEqualsIgnoreCase": Operator(STRING, "folded", negated=True),
    "StringLike": Operator(STRING, "like"),
    "StringNotLike": Operator(STRING, "like", negated=True),
    **{
        prefix + name: Operator(compared, relation, negated=name == "NotEquals")
        for prefix, compared in (("Numeric", NUMBER), ("Date", DATE))
        for name, relation in _ORDER.items()
    },
    "Bool": Operator(TRUTH, "eq"),
    "BinaryEquals": Operator(BINARY, "eq"),
    "IpAddress": Operator(ADDRESS, "in"),
    "NotIpAddress": Operator(ADDRESS, "in", negated=True),
    "ArnEquals": Operator(ARN, "like"),
    "ArnLike": Operator(ARN, "like"),
    "ArnNotEquals": Operator(ARN, "like", negated=True),
    "ArnNotLike": Operator(ARN, "like", negated=True),
    "Null": NULL,
}
