"""A session, and its bytes inside a session token, version 1.

    length of the first part u16 | JSON list of who and when | deflated JSON list of what was asked

No server keeps a session: its token is all there is. Golden bytes in
tests/core/features/access/sessions/test_session.py pin the layout: DO NOT CHANGE IT, make a version
2.
"""

from __future__ import annotations

import math
import struct
import zlib
from dataclasses import astuple, dataclass, replace
from typing import Final

import orjson

# A token is sent as a header, and the servers take 16 KB of those.
PACKED_BYTES_MAX: Final = 4_096
SKEW_SECONDS: Final = 300  # by which the clock of whoever issued a token may be ahead
_LENGTH: Final = struct.Struct(">H")

Pairs = tuple[tuple[str, str], ...]


@dataclass(frozen=True, slots=True)
class WebIdentity:
    """What a provider's token says, once it is verified. Times are epoch seconds."""

    provider: str
    subject: str
    audience: str
    issued: int
    ends: int


@dataclass(frozen=True, slots=True)
class Terms:
    """What was asked for with a session. `policy` is the document as it was sent."""

    policy: str = ""
    policy_arns: tuple[str, ...] = ()
    tags: Pairs = ()
    transitive: tuple[str, ...] = ()  # keys of the tags that pass to the next role

    def packed(self) -> bytes:
        if self == Terms():
            return b""
        return zlib.compress(
            orjson.dumps([self.policy, self.policy_arns, self.tags, self.transitive])
        )

    def percent(self) -> int:
        """Return AWS's PackedPolicySize: the percentage of the size limit that these terms use."""
        return math.ceil(100 * len(self.packed()) / PACKED_BYTES_MAX)


@dataclass(frozen=True, slots=True)
class Session:
    """A session of a role or, without `role`, of the key that asked for it.

    Times are epoch seconds. `role_id` distinguishes the role from a later one of the same name.
    `key` is the access key behind a session without a role, and `key_mark` distinguishes it from a
    later one of the same id. With `web`, `context` is that of the request that began the session,
    so that a changed trust policy can be evaluated again.
    """

    issued: int
    ends: int
    role: str = ""
    role_id: str = ""
    name: str = ""
    key: str = ""
    key_mark: str = ""
    source_identity: str = ""
    web: WebIdentity | None = None
    context: Pairs = ()
    terms: Terms = Terms()

    def encoded(self) -> bytes:
        who = [self.role, self.role_id, self.name, self.key, self.key_mark, self.source_identity]
        web = astuple(self.web) if self.web else None
        first = orjson.dumps([self.issued, self.ends, *who, web, self.context])
        return _LENGTH.pack(len(first)) + first + self.terms.packed()

    @classmethod
    def decoded(cls, data: bytes) -> Session:
        """Decode a session from bytes that have passed authenticated decryption."""
        end = _LENGTH.size + _LENGTH.unpack_from(data)[0]
        *plain, web, context = orjson.loads(data[_LENGTH.size : end])
        terms = Terms()
        if data[end:]:
            policy, arns, tags, transitive = orjson.loads(zlib.decompress(data[end:]))
            terms = Terms(policy, tuple(arns), _pairs(tags), tuple(transitive))
        identity = WebIdentity(*web) if web else None
        return replace(cls(*plain), web=identity, context=_pairs(context), terms=terms)


def _pairs(lists: list[list[str]]) -> Pairs:
    return tuple((key, value) for key, value in lists)
