"""Checks the name that a kept table is to get, moves its policies, and says what stays off."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from stator_core.errors import LimitExceededException, ResourceInUseException, ValidationException
from stator_core.features.triggers import dead_letters
from stator_core.model.policies import documents
from stator_core.model.policies.moved_tables import for_new_stream
from stator_core.model.policies.policy import Kind
from stator_core.model.policies.renamed_tables import renamed
from stator_core.model.tables.deleted import may_be_renamed, table_undeleted
from stator_core.model.tables.former import former_of_stream
from stator_core.model.tables.status import SCRATCH
from stator_core.model.tables.table import ResourcePolicy, Table
from stator_core.requests.tables.resource_policies import policies_with_room

# A longer name must not be refused for a policy that was just below DynamoDB's limit.
POLICY_BYTES_MAX: Final = 2 * documents.SIZE_MAX[Kind.RESOURCE]
_OTHER_NAME: Final = "under another name (`--as NAME`, or TargetTableName)"


def check_name(kept: Table, name: str, holder: Table | None, now: float) -> None:
    """Raise DynamoDBError unless the kept table may get this name.

    `holder` is the table that has the name now.
    """
    if holder is not None:
        raise ResourceInUseException(_taken(holder))
    if name == kept.name:
        return
    if name == kept.barred_name:
        raise ValidationException(
            f"Table {kept.name} is an outdated copy of the strongly consistent table {name}, and "
            "clients would take it for that table. Choose another name."
        )
    if name.startswith(SCRATCH) or name.endswith(dead_letters.SUFFIX):
        raise ValidationException(
            f"The name {name} is reserved. Choose one that neither begins with {SCRATCH} nor ends "
            f"with {dead_letters.SUFFIX}."
        )
    if not may_be_renamed(kept, now):
        raise LimitExceededException(
            f"Table {kept.name} has had too many names in two days, and its streams keep them all. "
            "Undelete it under its own name."
        )


def undeleted(kept: Table, name: str, table_id: str, now: float) -> Table:
    """Return the new table, whose policies name it and its new stream. Raises DynamoDBError."""
    table = table_undeleted(kept, name, table_id, now)
    old, new, policies = kept.latest_stream_label, table.latest_stream_label, [*kept.policies]
    if old and new and old != new and (policy := kept.policy_of(old)):
        try:
            policies = policies_with_room(kept, now)
        except LimitExceededException:  # A kept table's policies cannot be deleted to make room.
            table = table.changed(stream=None, latest_stream_label=old)
        else:
            text = moved_policy(policy, kept, name).document
            text = for_new_stream(text, table.arn, old, table.arn, new)
            policies.append(ResourcePolicy(text, policy.revision, new))
    own = (moved_policy(each, kept, name) for each in policies if each.stream_label is None)
    return table.changed(policies=(*(each for each in policies if each.stream_label), *own))


def notes(kept: Table, table: Table) -> Iterator[str]:
    """Yield a sentence for each setting of the kept table that does not come back as it was."""
    assert kept.deletion is not None
    if kept.deletion.is_unfinished:
        yield (
            "The restore, import or copy that filled it never finished, so it may lack items. Its "
            "indexes are filled with what it holds."
        )
    if kept.deletion.was_replica:
        yield (
            "It was a replica of a global table, and is a plain table now. It lacks the writes "
            "that other Regions had not sent it by its deletion."
        )
    if (expiry := kept.time_to_live) and expiry.status in ("ENABLING", "ENABLED"):
        yield (
            f"Time to live was on, by the attribute {expiry.attribute_name}. It stays off until "
            "you switch it on, which deletes the items that are due."
        )
    of_streams = (it for it in kept.triggers if it.stream_label is not None)
    if own := [it.uuid for it in of_streams if not former_of_stream(kept, it.stream_label)]:
        yield f"Its triggers stay off until you create them again: {', '.join(own)}."
    if kept.deletion.had_kinesis:
        yield "Its Kinesis destination stays off until you enable it again."
    if table.stream:
        yield "It has a new stream. The old one keeps its ARN, and gets no more records."
    elif kept.stream:
        yield (
            "Its stream stays off, because the policies of its earlier streams leave no room for "
            "another. Enable it in a day, and put its policy again."
        )
    if table.name != kept.name and (kept.policy_text(None) != table.policy_text(None)):
        yield f"Its resource policy now names {table.name}."


def recovery_note(kept: Table, days: int, *, has_archive: bool) -> str:
    if not has_archive:
        return "Point-in-time recovery was on. It stays off, because there is no archive now."
    if kept.archive_timeline is not None:
        return (
            "Point-in-time recovery goes on in its old window, because the archive does not have "
            "all of the deleted table yet. The deletion may have left no SYSTEM backup."
        )
    return (
        f"Point-in-time recovery is on again, with a period of {days} days that begins now. The "
        "SYSTEM backup of its deletion stays."
    )


def key_missing(kept: Table) -> ValidationException:
    key = f"key {kept.key_name}" if kept.key_name else "default key"
    return ValidationException(
        f"The deleted table {kept.name} is encrypted with the {key}, which is unavailable. Bring "
        "that key back while the table is kept, and undelete it then. Otherwise restore a backup "
        f"with `stator archive restore`, or give it up with `stator purge {kept.name}`."
    )


def _taken(holder: Table) -> str:
    if holder.is_witness:
        return (
            f"This Region is the witness of a global table {holder.name}. Undelete {_OTHER_NAME}, "
            "or remove the witness first."
        )
    if holder.status == "DELETING":
        return (
            f"A table {holder.name} is still being deleted. Try again when it is gone, or undelete "
            f"{_OTHER_NAME}."
        )
    return f"A table {holder.name} exists. Undelete {_OTHER_NAME}, or delete that table first."


def moved_policy(policy: ResourcePolicy, kept: Table, name: str) -> ResourcePolicy:
    if name == kept.name:
        return policy
    try:
        documents.parse(policy.document, Kind.RESOURCE, stored=True)
        text = renamed(policy.document, kept.name, name)
    except ValueError as error:
        why = str(error)
    else:
        if len(text.encode()) <= POLICY_BYTES_MAX:
            return replace(policy, document=text)
        why = f"it would have over {POLICY_BYTES_MAX} bytes"
    raise ValidationException(
        f"A resource policy of table {kept.name} cannot be moved to the name {name}: {why}. "
        "Undelete the table under its own name."
    )
