"""IAM's operations on managed policies and their versions."""

from __future__ import annotations

from dataclasses import replace

from stator_core.features.access.accounts import descriptions, rules, tagging
from stator_core.features.access.accounts.actions import TITLES
from stator_core.features.access.accounts.built_in import built_in
from stator_core.features.access.accounts.calls import Call, checked, page, page_of
from stator_core.features.access.accounts.descriptions import usage
from stator_core.features.access.accounts.entities import (
    Group,
    ManagedPolicy,
    Role,
    User,
    identifier,
)
from stator_core.features.access.accounts.references import How
from stator_core.features.access.accounts.rules import over_quota, refused
from stator_core.json_types import Members
from stator_core.model.policies.documents import MANAGED_MAX
from stator_core.model.policies.policy import Kind

_USES: dict[str, How] = {"PermissionsPolicy": "attached", "PermissionsBoundary": "boundary"}


def create(call: Call, body: Members) -> Members:
    policy = ManagedPolicy(
        name=body["PolicyName"],
        id=identifier(ManagedPolicy.PREFIX, call.noise),
        path=body.get("Path", "/"),
        created=call.now,
        tags=tagging.given(body),
        versions={"v1": _version(call, body)},
        description=body.get("Description", ""),
    )
    call.add(policy)
    return get(call, body, policy)


def get(call: Call, _: Members, policy: ManagedPolicy) -> Members:
    return {"Policy": descriptions.whole(call.account, policy) | usage(call.references, policy)}


def list_all(call: Call, body: Members) -> Members:
    scope, references = body.get("Scope", "All"), call.references
    policies = [*built_in().every()] if scope != "Local" else []
    policies += call.account.policies.every() if scope != "AWS" else ()
    if body.get("OnlyAttached"):
        policies = [it for it in policies if any(references.count(it, use) for use in _uses(body))]
    shown = lambda it: descriptions.listed(call.account, it) | usage(references, it)
    return page_of(body, "Policies", policies, shown)


def delete(call: Call, _: Members, policy: ManagedPolicy) -> None:
    call.remove(policy)
    if any(call.references.count(policy, use) for use in _USES.values()):
        raise refused("DeleteConflict", "Cannot delete a policy attached to entities.")
    if len(policy.versions) > 1:
        raise refused(
            "DeleteConflict",
            "This policy has more than one version. Before you delete a policy, you must delete "
            "the policy's versions. The default version is deleted with the policy.",
        )


def list_entities(call: Call, body: Members, policy: ManagedPolicy) -> Members:
    naming = {it.id: it for use in _uses(body) for it in call.references.to(policy, use)}
    holders = (
        each
        for each in naming.values()
        if body.get("EntityFilter") in (None, TITLES[type(each)])
        and each.path.startswith(body.get("PathPrefix", "/"))
    )
    answer = page(body, "", holders, lambda it: f"{it.KIND}/{it.name}", lambda it: it)
    taken = answer.pop("")
    for kind in (Group, User, Role):
        title = TITLES[kind]
        answer[f"Policy{title}s"] = [
            {f"{title}Name": it.name, f"{title}Id": it.id} for it in taken if isinstance(it, kind)
        ]
    return answer


def create_version(call: Call, body: Members, policy: ManagedPolicy) -> Members:
    name = f"v{policy.last_version + 1}"
    changed = replace(
        policy,
        versions={**policy.versions, name: _version(call, body)},
        default=name if body.get("SetAsDefault") else policy.default,
        last_version=policy.last_version + 1,
    )
    call.put(changed)
    if len(changed.versions) > rules.VERSIONS_MAX:
        raise refused(
            "LimitExceeded",
            f"A managed policy can have up to {rules.VERSIONS_MAX} versions. Before you create a "
            "new version, you must delete an existing version.",
        )
    return {"PolicyVersion": _shown(changed, name)}


def get_version(call: Call, body: Members, policy: ManagedPolicy) -> Members:
    name = _version_name(call, body, policy)
    document = descriptions.encoded(policy.versions[name]["document"])
    return {"PolicyVersion": _shown(policy, name) | {"Document": document}}


def list_versions(_: Call, body: Members, policy: ManagedPolicy) -> Members:
    newest_first = lambda name: str(10**12 * 2 - int(name[1:]))
    return page(body, "Versions", policy.versions, newest_first, lambda it: _shown(policy, it))


def delete_version(call: Call, body: Members, policy: ManagedPolicy) -> None:
    name = _version_name(call, body, policy)
    call.put(replace(policy, versions={k: v for k, v in policy.versions.items() if k != name}))
    if name == policy.default:
        raise refused("DeleteConflict", "Cannot delete the default version of a policy.")


def set_default(call: Call, body: Members, policy: ManagedPolicy) -> None:
    call.put(replace(policy, default=_version_name(call, body, policy)))


def _uses(body: Members) -> list[How]:
    return [how for name, how in _USES.items() if body.get("PolicyUsageFilter", name) == name]


def _version(call: Call, body: Members) -> Members:
    too_large = over_quota("PolicySize", MANAGED_MAX)
    policy = checked(call, body["PolicyDocument"], Kind.IDENTITY, too_large, MANAGED_MAX)
    return {"document": policy.text, "created": call.now}


def _version_name(call: Call, body: Members, policy: ManagedPolicy) -> str:
    name: str = body["VersionId"]
    if name not in policy.versions:
        arn = policy.arn(call.account.number)
        message = f"Policy {arn} version {name} does not exist or is not attachable."
        raise refused("NoSuchEntity", message)
    return name


def _shown(policy: ManagedPolicy, name: str) -> Members:
    created = policy.versions[name]["created"]
    return {"VersionId": name, "IsDefaultVersion": name == policy.default, "CreateDate": created}
