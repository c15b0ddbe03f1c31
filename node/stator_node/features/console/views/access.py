"""Users, groups and roles, with their policies and the ids of their keys. Nothing is changed."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Awaitable
from typing import Any, Final, NamedTuple
from urllib.parse import unquote

from aiohttp import web

from stator_core.json_types import Json
from stator_node.features.console.client.api import Api, Refused
from stator_node.features.console.web.visit import Routes, Visit

routes = Routes()

PAGE: Final = 20  # Each takes up to four more requests.
LISTED_MAX: Final = 1_000  # of one's policies, keys or members
KINDS: Final = {"users": "User", "groups": "Group", "roles": "Role"}
# By kind: the operation, and the member of its answer.
_LISTS: Final = {
    kind: {
        "attached": (f"ListAttached{kind}Policies", "AttachedPolicies"),
        "inline": (f"List{kind}Policies", "PolicyNames"),
    }
    for kind in KINDS.values()
}
_LISTS["User"] |= {
    "keys": ("ListAccessKeys", "AccessKeyMetadata"),
    "groups": ("ListGroupsForUser", "Groups"),
}
_LISTS["Group"] |= {"users": ("GetGroup", "Users")}


class Policy(NamedTuple):
    name: str
    use: str
    document: str | Refused


@routes.get("/access")
@routes.get("/access/{kind:users|groups|roles}")
async def listing(visit: Visit) -> web.Response:
    plural = visit.request.match_info.get("kind", "users")
    kind, api = KINDS[plural], visit.api
    caller = await api("sts:GetCallerIdentity")
    page = await _or_refusal(
        api(f"iam:List{kind}s", MaxItems=PAGE, Marker=visit.text("after") or None)
    )
    shown = {"plural": plural, "caller": caller["Arn"]}
    if isinstance(page, Refused):
        return visit.page("access/list.html", status=page.status, problem=page, **shown)
    names = [each[f"{kind}Name"] for each in page[f"{kind}s"]]
    found = await asyncio.gather(*(_lists_of(api, kind, name) for name in names))
    rows = dict(zip(names, found, strict=True))
    return visit.page("access/list.html", rows=rows, after=page.get("Marker"), **shown)


@routes.get("/access/{kind:users|groups|roles}/{name}")
async def one(visit: Visit) -> web.Response:
    plural, name = visit.request.match_info["kind"], visit.request.match_info["name"]
    kind, api = KINDS[plural], visit.api
    who = {f"{kind}Name": name}
    entity = (await api(f"iam:Get{kind}", **who))[kind]
    lists = await _lists_of(api, kind, name)
    wanted: list[tuple[str, str, Awaitable[str]]] = []
    if not isinstance(inline := lists["inline"], Refused):
        wanted += [(each, "inline", _inline(api, kind, who, each)) for each in inline]
    if not isinstance(attached := lists["attached"], Refused):
        wanted += [
            (it["PolicyName"], "attached", _managed(api, it["PolicyArn"])) for it in attached
        ]
    if arn := entity.get("PermissionsBoundary", {}).get("PermissionsBoundaryArn"):
        wanted.append((arn.rpartition("/")[2], "boundary", _managed(api, arn)))
    documents = await asyncio.gather(*(_or_refusal(asking) for _, _, asking in wanted))
    policies = [Policy(*each[:2], text) for each, text in zip(wanted, documents, strict=True)]
    if trust := entity.get("AssumeRolePolicyDocument"):
        policies.append(Policy("Who may assume it", "trust", _readable(trust)))
    shown = {"plural": plural, "name": name, "entity": entity, "policies": policies}
    return visit.page("access/one.html", lists=lists, **shown)


async def _lists_of(api: Api, kind: str, name: str) -> Json:
    """Return the lists that an entity's page shows. A list that is refused is its refusal."""

    async def listed(operation: str, member: str) -> list[Any]:
        answer = await api(f"iam:{operation}", MaxItems=LISTED_MAX, **{f"{kind}Name": name})
        return list(answer[member])

    found = await asyncio.gather(*(_or_refusal(listed(*each)) for each in _LISTS[kind].values()))
    return dict(zip(_LISTS[kind], found, strict=True))


async def _inline(api: Api, kind: str, who: Json, name: str) -> str:
    return _readable((await api(f"iam:Get{kind}Policy", PolicyName=name, **who))["PolicyDocument"])


async def _managed(api: Api, arn: str) -> str:
    version = (await api("iam:GetPolicy", PolicyArn=arn))["Policy"]["DefaultVersionId"]
    answer = await api("iam:GetPolicyVersion", PolicyArn=arn, VersionId=version)
    return _readable(answer["PolicyVersion"]["Document"])


def _readable(encoded: str) -> str:
    """Decode a document from IAM's URL encoding, and indent it if it is on one line."""
    text = unquote(encoded)
    if "\n" in text:
        return text
    return json.dumps(json.loads(text, parse_float=str), indent=2, ensure_ascii=False)


async def _or_refusal(asking: Awaitable[Any]) -> Any:
    """Return the result, or the refusal if it is denied or gone, so the rest of a page shows."""
    try:
        return await asking
    except Refused as refused:
        if refused.is_denied or refused.code == "NoSuchEntity":
            return refused
        raise
