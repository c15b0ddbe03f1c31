"""IAM's operations on tags. Keys that differ only in case are one key."""

from __future__ import annotations

from dataclasses import replace

from stator_core.features.access.accounts import rules
from stator_core.features.access.accounts.calls import Call, page
from stator_core.features.access.accounts.descriptions import tags_of
from stator_core.features.access.accounts.entities import Entity
from stator_core.features.access.accounts.rules import refused
from stator_core.json_types import Members


def given(body: Members) -> dict[str, str]:
    tags = {each["Key"]: each["Value"] for each in body.get("Tags", ())}
    if len({key.lower() for key in tags}) < len(body.get("Tags", ())):
        message = "Duplicate tag keys found. Please note that Tag keys are case insensitive."
        raise refused("InvalidInput", message)
    if any(key.lower().startswith("aws:") for key in tags):
        raise refused("InvalidInput", "Tag keys beginning with aws: are reserved for system use.")
    return tags


def tag(call: Call, body: Members, entity: Entity) -> None:
    added = given(body)
    tags = _without(entity, list(added)) | added
    if len(tags) > rules.TAGS_MAX:
        raise refused("LimitExceeded", "The number of tags has reached the maximum limit.")
    call.put(replace(entity, tags=tags))


def untag(call: Call, body: Members, entity: Entity) -> None:
    call.put(replace(entity, tags=_without(entity, body["TagKeys"])))


def list_tags(_: Call, body: Members, entity: Entity) -> Members:
    return page(body, "Tags", tags_of(entity), lambda each: each["Key"], lambda each: each)


def _without(entity: Entity, keys: list[str]) -> dict[str, str]:
    gone = {key.lower() for key in keys}
    return {key: value for key, value in entity.tags.items() if key.lower() not in gone}
