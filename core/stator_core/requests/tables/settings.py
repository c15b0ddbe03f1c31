"""Streams, encryption, table class and resource policy of a table, as requests set them.

In: members that passed `members.py`. Out: what the descriptor stores, or DynamoDB's refusal
(captured 2026-10). Called by `create_table.py` and `update_table.py`; `tables/description.py` shows
what is stored.
"""

from __future__ import annotations

from typing import Any

from stator_core.errors import ValidationException
from stator_core.limits import RESOURCE_POLICY_BYTES_MAX
from stator_core.model.policies import documents
from stator_core.model.policies.normal_form import normalized
from stator_core.model.policies.policy import Kind, PolicyRefused
from stator_core.model.tables.encryption import key_arn
from stator_core.model.tables.table import StreamSpecification, Table
from stator_core.model.values.rules import INVALID
from stator_core.requests.members.constraints import TABLE_CLASS

STANDARD = "STANDARD"


def stream_at_creation(members: dict[str, Any] | None) -> StreamSpecification | None:
    """Return the stream that a CreateTable wants, or None."""
    if members is None:
        return None
    view_type = members.get("StreamViewType")
    if members["StreamEnabled"]:
        if view_type is None:
            raise ValidationException(
                f"{INVALID}Table is being created with a stream enabled, UpdateViewType is required"
            )
        return StreamSpecification(True, view_type)
    if view_type is not None:
        raise ValidationException(
            f"{INVALID}Table is being created with a stream disabled, UpdateViewType should not be "
            "specified"
        )
    return None


def stream_of_update(members: dict[str, Any] | None) -> StreamSpecification | None:
    """Return the change of the stream that an UpdateTable wants, or None."""
    if members is None:
        return None
    view_type = members.get("StreamViewType")
    if members["StreamEnabled"] and view_type is None:
        raise ValidationException(
            f"{INVALID}If stream is being enabled then UpdateViewType is required"
        )
    if not members["StreamEnabled"] and view_type is not None:
        raise ValidationException(
            f"{INVALID}If stream is being disabled, then UpdateViewType must not be specified"
        )
    return StreamSpecification(members["StreamEnabled"], view_type)


def check_stream_changes(table: Table, wanted: StreamSpecification) -> None:
    """Refuse to enable a stream where there is one, or to disable one that is needed or absent.

    A view type therefore cannot change while its stream lives.
    """
    if wanted.enabled and table.stream is not None:
        raise ValidationException(f"Table already has an enabled stream: TableName: {table.name}")
    if not wanted.enabled and table.replication is not None:
        raise ValidationException("Disabling Stream is not allowed for a Global Table replica.")
    if not wanted.enabled and table.stream is None:
        raise ValidationException(f"Table has no stream to disable: TableName: {table.name}")


def encryption_of(members: dict[str, Any] | None) -> dict[str, Any] | None:
    """Return SSESpecification as it is stored, or None for the key that the service owns.

    A type without `Enabled` means enabled.
    """
    if members is None:
        return None
    enabled = members.get("Enabled")
    key_type, key = members.get("SSEType"), members.get("KMSMasterKeyId")
    if enabled is False and key_type is not None:
        raise ValidationException(f"{INVALID}SSEType can not be specified if Enabled is false")
    if enabled is False and key is not None:
        raise ValidationException(
            f"{INVALID}KMSMasterKeyId can not be specified if Enabled is false"
        )
    if key_type == "AES256":
        raise ValidationException(f"{INVALID}SSEType AES256 is not supported")
    if key is not None and key_type is None:
        raise ValidationException(
            f"{INVALID}SSEType KMS is required if KMSMasterKeyId is specified"
        )
    if not enabled and key_type is None:
        return None
    stored: dict[str, Any] = {"Enabled": True, "SSEType": "KMS"}
    if key is not None:
        stored["KMSMasterKeyId"] = key
    return stored


def check_encryption_changes(table: Table, wanted: dict[str, Any] | None) -> None:
    """Refuse an encryption that the table has already. Other names of its key are a no-op."""
    if wanted is None:
        if table.sse is None:
            raise ValidationException(f"{INVALID}Table is already encrypted by default")
        return
    key = wanted.get("KMSMasterKeyId")
    if table.sse is None or key is None:
        return
    if key == key_arn(table):
        raise ValidationException(
            f"{INVALID}Table is already encrypted with given KMSMasterKeyId. Use KMSMasterKeyId "
            "parameter if you want to change Master Key"
        )


def check_table_class(table_class: str | None) -> str | None:
    """Check and return the class as it is stored. Once named it is shown, even STANDARD."""
    if table_class is not None and table_class not in TABLE_CLASS:
        raise ValidationException(
            "Invalid table-class parameter provided. Please try again with a valid table-class "
            f"value: [{', '.join(TABLE_CLASS)}]."
        )
    return table_class


def policy_of(text: str | None) -> str | None:
    """Check a resource policy, and return it as it is stored. A refusal has place and reason."""
    if text is None:
        return None
    if len(text.encode("utf-8", "surrogatepass")) > RESOURCE_POLICY_BYTES_MAX:
        raise ValidationException(
            f"{INVALID}Maximum policy size of {RESOURCE_POLICY_BYTES_MAX} bytes exceeded"
        )
    try:
        documents.parse(text, Kind.RESOURCE)
    except PolicyRefused as refused:
        raise ValidationException(f"{INVALID}Invalid policy document: {refused}") from None
    return normalized(text)
