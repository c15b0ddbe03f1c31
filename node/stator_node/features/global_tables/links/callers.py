"""Passes a forwarded request's caller to the answering Region, for its resource policies.

The forwarding Region has authorized it by the caller's own policies. So the stand-in that is made
here is allowed everything, and only a Deny of the table can still refuse it.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

import orjson

from stator_core.errors import ValidationException
from stator_core.json_types import Members
from stator_core.model.policies.documents import ALLOW_ALL, parse
from stator_core.model.policies.policy import Kind
from stator_core.model.policies.principal import Named, Principal, PrincipalType
from stator_core.text_cache import text_cache
from stator_node.interfaces import Caller, Origin

_AUTHORIZED: Final = "JudgedAtTheDoor"


def encode_caller(caller: Caller) -> Members:
    """Return the members that describe the caller in a forwarded request."""
    members: Members = {"origin": list(caller.origin)}
    members |= {"is_resent": caller.is_resent, "invoked_at": caller.invoked_at}
    if (who := caller.principal) is not None:
        names = who.type, who.arn, who.user_id, who.role_arn
        members["principal"] = orjson.dumps([*names, dict(who.keys)]).decode()
        members["has_boundary"] = who.boundary is not None  # NotPrincipal spares no such caller.
    return members


def decode_caller(members: Members, caller: Caller) -> Caller:
    """Return the caller that a forwarded request describes. Raises ValidationException."""
    try:
        origin, text = Origin(*members["origin"]), members.get("principal")
        has_boundary = bool(members.get("has_boundary"))
        principal = None if text is None else _stand_in(text, caller.account, has_boundary)
        is_resent, invoked_at = bool(members.get("is_resent")), float(members.get("invoked_at", 0))
    except TypeError, ValueError, KeyError, AttributeError:
        raise ValidationException("The forwarded request cannot be read") from None
    return replace(
        caller, origin=origin, principal=principal, is_resent=is_resent, invoked_at=invoked_at
    )


def is_stand_in(who: Principal) -> bool:
    """Return whether this is the stand-in for a forwarded request's caller.

    No real principal looks like it, because every policy of an account has another source.
    """
    return [(each.name, each.source) for each in who.policies] == [(_AUTHORIZED, "none")]


@text_cache(512 << 10)
def _stand_in(text: str, account: str, has_boundary: bool) -> Principal:
    kind, arn, user_id, role_arn, keys = orjson.loads(text)
    context = {key: tuple(it) if isinstance(it, list) else it for key, it in keys.items()}
    everything = Named(_AUTHORIZED, parse(ALLOW_ALL, Kind.IDENTITY))
    who = PrincipalType(kind), arn, account, user_id, role_arn
    return Principal(*who, context, {}, (everything,), everything if has_boundary else None)
