"""TagResource, UntagResource, ListTagsOfResource, and the rules of tags everywhere.

In: a request body. Out: which table it means and the table with its tags changed, or the answer.
The shell looks the table up by `resource.table_name` after `resource.check_owner`, and raises
`resource_not_found` where there is none. TagResource and UntagResource answer with an empty body.
AWS: Tagging for DynamoDB; wordings as DynamoDB answers (captured 2026-10).
"""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

from stator_core.errors import ResourceNotFoundException, ValidationException
from stator_core.limits import (
    TAG_KEY_CHARACTERS_MAX,
    TAG_VALUE_CHARACTERS_MAX,
    TAGS_PER_RESOURCE_MAX,
)
from stator_core.model.tables.arn import ResourceArn, parse_resource_arn
from stator_core.model.tables.former import former_of_stream
from stator_core.model.tables.status import check_changeable
from stator_core.model.tables.table import Table
from stator_core.requests.members.shapes import STRING, STRING_LIST, TAG_LIST, Structure, check

Tags = tuple[tuple[str, str], ...]

TAG_RESOURCE_SHAPE = Structure("TagResourceInput", {"ResourceArn": STRING, "Tags": TAG_LIST})
UNTAG_RESOURCE_SHAPE = Structure(
    "UntagResourceInput", {"ResourceArn": STRING, "TagKeys": STRING_LIST}
)
LIST_TAGS_SHAPE = Structure("ListTagsOfResourceInput", {"ResourceArn": STRING, "NextToken": STRING})
RESERVED_PREFIX = "aws:"
PUNCTUATION = "_.:/=+@-"
_PLAIN_TEXT = re.compile(f"[a-zA-Z0-9 {PUNCTUATION}]*")
_CHARACTER_CATEGORIES = frozenset("LNZ")  # letters, digits and blanks of every script


@dataclass(frozen=True, slots=True)
class TagResource:
    resource: ResourceArn
    tags: Tags

    def apply(self, table: Table) -> Table:
        """Return the table with the tags added or their values replaced.

        Raises ResourceInUseException by the table's state, ValidationException over fifty tags.
        """
        tags = dict(_tags(table, self.resource)) | dict(self.tags)
        return _with_tags(table, self.resource, tags.items())


@dataclass(frozen=True, slots=True)
class UntagResource:
    resource: ResourceArn
    tag_keys: tuple[str, ...]

    def apply(self, table: Table) -> Table:
        """Return the table without those tags. A key that it does not have is no error."""
        rest = [tag for tag in _tags(table, self.resource) if tag[0] not in self.tag_keys]
        return _with_tags(table, self.resource, rest)


@dataclass(frozen=True, slots=True)
class ListTagsOfResource:
    """A request for all tags. They fit one page, as in DynamoDB: there are at most fifty."""

    resource: ResourceArn

    def answer(self, table: Table) -> dict[str, Any]:
        tags = _tags(table, self.resource)
        return {"Tags": [{"Key": key, "Value": value} for key, value in tags]}


def parse_tag_resource(body: dict[str, Any]) -> TagResource:
    check(body, TAG_RESOURCE_SHAPE)
    resource = _resource(body)
    members = body.get("Tags")
    if not members:
        raise ValidationException("Atleast one Tag needs to be provided as Input.")
    return TagResource(resource, tags_of(members))


def parse_untag_resource(body: dict[str, Any]) -> UntagResource:
    check(body, UNTAG_RESOURCE_SHAPE)
    resource = _resource(body)
    keys = body.get("TagKeys")
    if not keys:
        raise ValidationException("Atleast one Tag Key needs to be provided as Input.")
    for key in keys:
        _check_key(key)
    if len(keys) > TAGS_PER_RESOURCE_MAX:
        raise _too_many()
    return UntagResource(resource, tuple(keys))


def parse_list_tags_of_resource(body: dict[str, Any]) -> ListTagsOfResource:
    """Parse the request. A NextToken is ignored, as DynamoDB ignores one that it did not give."""
    check(body, LIST_TAGS_SHAPE)
    return ListTagsOfResource(_resource(body))


def tags_of(members: list[dict[str, Any] | None] | None) -> Tags:
    """Return a request's checked tags. CreateTable may also send an empty list."""
    tags: dict[str, str] = {}
    for member in members or ():
        key, value = (member or {}).get("Key"), (member or {}).get("Value")
        _check_key(key)
        if value is None or len(value) > TAG_VALUE_CHARACTERS_MAX or not _is_tag_text(value):
            shown = "null" if value is None else value
            raise ValidationException(f"The Tag Value provided is invalid, Value: {shown}")
        assert key is not None
        if key in tags:
            raise ValidationException(
                f"Duplicate Tag Keys provided as input: Duplicate Tag Key found {key}"
            )
        tags[key] = value
    return _limited(tags.items())


def resource_not_found(resource: ResourceArn) -> ResourceNotFoundException:
    return ResourceNotFoundException(
        f"Requested resource not found: ResourceArn: {resource.text} not found"
    )


def _resource(body: dict[str, Any]) -> ResourceArn:
    text = body.get("ResourceArn")
    if not text:
        raise ValidationException("Invalid TableArn")
    return parse_resource_arn(text)


def _tags(table: Table, resource: ResourceArn) -> Tags:
    """Return the tags of the table, or of its latest stream. Neither has the other's."""
    label = resource.stream_label
    is_own = label in (None, table.latest_stream_label) and not former_of_stream(table, label)
    if table.status == "CREATING" or not is_own:
        raise resource_not_found(resource)
    return table.tags if resource.stream_label is None else table.stream_tags


def _with_tags(table: Table, resource: ResourceArn, tags: Iterable[tuple[str, str]]) -> Table:
    check_changeable(table)
    if resource.stream_label is None:
        return table.changed(tags=_limited(tags))
    return table.changed(stream_tags=_limited(tags))


def _check_key(key: str | None) -> None:
    if not key or len(key) > TAG_KEY_CHARACTERS_MAX or not _is_tag_text(key):
        shown = "null" if key is None else key
        raise ValidationException(f"The Tag Key provided is invalid, Key: {shown}")
    if key.lower().startswith(RESERVED_PREFIX):
        raise ValidationException(f"Tag Key cannot be prefixed with aws:, Key: {key}")


def _is_tag_text(text: str) -> bool:
    if _PLAIN_TEXT.fullmatch(text) is not None:
        return True
    return all(
        character in PUNCTUATION or unicodedata.category(character)[0] in _CHARACTER_CATEGORIES
        for character in text
    )


def _limited(tags: Iterable[tuple[str, str]]) -> Tags:
    limited = tuple(tags)
    if len(limited) > TAGS_PER_RESOURCE_MAX:
        raise _too_many()
    return limited


def _too_many() -> ValidationException:
    return ValidationException(
        "Number of Tags exceed the current limit for the provided ResourceArn"
    )
