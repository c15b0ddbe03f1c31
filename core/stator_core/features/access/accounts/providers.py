"""IAM's operations on issuers of OpenID Connect tokens."""

from __future__ import annotations

from dataclasses import replace

from stator_core.features.access.accounts import rules, tagging
from stator_core.features.access.accounts.calls import Call
from stator_core.features.access.accounts.descriptions import tags_of
from stator_core.features.access.accounts.entities import Provider
from stator_core.features.access.accounts.rules import over_quota, refused
from stator_core.json_types import Members


def create(call: Call, body: Members) -> Members:
    name = body["Url"].removeprefix("https://")
    if name == body["Url"] or not rules.ISSUER.fullmatch(name):
        message = "Invalid Open ID Connect Provider URL. It must begin with https://"
        raise refused("InvalidInput", f"{message}, and have no user, query or fragment.")
    provider = Provider(
        name=name,
        created=call.now,
        tags=tagging.given(body),
        audiences=tuple(dict.fromkeys(body.get("ClientIDList", ()))),
        thumbprints=tuple(body.get("ThumbprintList", ())),
    )
    call.add(provider)
    arn = provider.arn(call.account.number)
    return {"OpenIDConnectProviderArn": arn, "Tags": tags_of(provider)}


def get(_: Call, __: Members, provider: Provider) -> Members:
    return {
        "Url": provider.name,
        "ClientIDList": provider.audiences,
        "ThumbprintList": provider.thumbprints,
        "CreateDate": provider.created,
        "Tags": tags_of(provider),
    }


def list_all(call: Call, _: Members) -> Members:
    arns = sorted(each.arn(call.account.number) for each in call.account.providers.values())
    return {"OpenIDConnectProviderList": [{"Arn": arn} for arn in arns]}


def delete(call: Call, _: Members, provider: Provider) -> None:
    call.remove(provider)


def add_audience(call: Call, body: Members, provider: Provider) -> None:
    audiences = tuple(dict.fromkeys((*provider.audiences, body["ClientID"])))
    if len(audiences) > rules.AUDIENCES_MAX:
        raise over_quota("ClientIdsPerOpenIdConnectProvider", rules.AUDIENCES_MAX)
    call.put(replace(provider, audiences=audiences))


def remove_audience(call: Call, body: Members, provider: Provider) -> None:
    audiences = tuple(each for each in provider.audiences if each != body["ClientID"])
    call.put(replace(provider, audiences=audiences))


def update_thumbprints(call: Call, body: Members, provider: Provider) -> None:
    call.put(replace(provider, thumbprints=tuple(body["ThumbprintList"])))
