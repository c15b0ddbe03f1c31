"""IAM's operations on the policies and the boundary that a user, group or role holds."""

from __future__ import annotations

from dataclasses import replace

from stator_core.features.access.accounts import rules
from stator_core.features.access.accounts.actions import TITLES
from stator_core.features.access.accounts.calls import Call, check_changeable, checked, page
from stator_core.features.access.accounts.descriptions import encoded, policy_arn
from stator_core.features.access.accounts.entities import BUILT_IN, Holder, ManagedPolicy
from stator_core.features.access.accounts.rules import over_quota, refused
from stator_core.json_types import Members
from stator_core.model.policies.policy import Kind


def put_inline(call: Call, body: Members, holder: Holder) -> None:
    most = rules.INLINE_CHARACTERS_MAX[holder.KIND]
    message = f"Maximum policy size of {most} bytes exceeded for {holder.WORD} {holder.name}"
    too_large = refused("LimitExceeded", message)
    document = checked(call, body["PolicyDocument"], Kind.IDENTITY, too_large).text
    inline = {**holder.inline, body["PolicyName"]: document}
    if sum(map(rules.size_of, inline.values())) > most:
        raise too_large
    call.put(replace(holder, inline=inline))


def get_inline(_: Call, body: Members, holder: Holder) -> Members:
    name = _inline_name(body, holder)
    members = {"PolicyName": name, "PolicyDocument": encoded(holder.inline[name])}
    return {f"{TITLES[type(holder)]}Name": holder.name, **members}


def delete_inline(call: Call, body: Members, holder: Holder) -> None:
    name = _inline_name(body, holder)
    call.put(replace(holder, inline={it: text for it, text in holder.inline.items() if it != name}))


def list_inline(_: Call, body: Members, holder: Holder) -> Members:
    return page(body, "PolicyNames", holder.inline, str, str)


def attach(call: Call, body: Members, holder: Holder) -> None:
    policy = call.get(ManagedPolicy, body["PolicyArn"])
    attached = (*_attached_but(call, holder, body["PolicyArn"]), policy.name)
    if len(attached) > rules.ATTACHED_MAX:
        raise over_quota(f"PoliciesPer{TITLES[type(holder)]}", rules.ATTACHED_MAX)
    call.put(replace(holder, attached=attached))


def detach(call: Call, body: Members, holder: Holder) -> None:
    check_changeable(holder)
    attached = _attached_but(call, holder, body["PolicyArn"])
    if attached == holder.attached:
        raise refused("NoSuchEntity", f"Policy {body['PolicyArn']} was not found.")
    call.put(replace(holder, attached=attached))


def list_attached(call: Call, body: Members, holder: Holder) -> Members:
    arns = {name: policy_arn(call.account, holder, name) for name in holder.attached}
    prefix = f":policy{body.get('PathPrefix', '/')}"
    return page(
        body,
        "AttachedPolicies",
        (name for name, arn in arns.items() if prefix in arn),
        str,
        lambda name: {"PolicyName": name.removeprefix(BUILT_IN), "PolicyArn": arns[name]},
    )


def put_boundary(call: Call, body: Members, holder: Holder) -> None:
    call.put(replace(holder, boundary=call.get(ManagedPolicy, body["PermissionsBoundary"]).name))


def delete_boundary(call: Call, _: Members, holder: Holder) -> None:
    if not holder.boundary:
        message = f"The {holder.WORD} {holder.name} has no permissions boundary."
        raise refused("NoSuchEntity", message)
    call.put(replace(holder, boundary=""))


def _inline_name(body: Members, holder: Holder) -> str:
    name: str = body["PolicyName"]
    if name not in holder.inline:
        raise refused("NoSuchEntity", f"The {holder.WORD} policy with name {name} cannot be found.")
    return name


def _attached_but(call: Call, holder: Holder, arn: str) -> tuple[str, ...]:
    return tuple(it for it in holder.attached if policy_arn(call.account, holder, it) != arn)
