"""Which key a table has: from a KMSMasterKeyId to a key's name, and DynamoDB's words about it.

An alias and a key's identifier are both the name of a key. The name "" is the default key, which
stands for the service's own and for the account's managed key.
"""

from __future__ import annotations

from typing import Final

from stator_core.errors import ValidationException
from stator_core.tables.arn import kms_key_arn
from stator_core.tables.table import Table

INACCESSIBLE: Final = "INACCESSIBLE_ENCRYPTION_CREDENTIALS"
MANAGED_ALIAS: Final = "alias/aws/dynamodb"
_MODEL: Final = "com.amazonaws.services.kms.model"


def named_key(table: Table) -> str | None:
    """The KMSMasterKeyId that a client gave."""
    return None if table.sse is None else table.sse.get("KMSMasterKeyId")


def wanted_name(table: Table) -> str:
    """The name of the key that the SSESpecification asks for. An alias' slashes become dots."""
    key = named_key(table)
    if key is None or kms_key_arn(table.arn, key) == kms_key_arn(table.arn, None):
        return ""
    resource = key.split(":", 5)[-1] if key.startswith("arn:") else key
    if resource == MANAGED_ALIAS:
        return ""
    kind, _, name = resource.partition("/")
    return name.replace("/", ".") if name and kind in ("alias", "key") else resource or key


def key_arn(table: Table) -> str:
    """The key that wraps its data keys; where nothing is encrypted, the one that it named."""
    if table.key_name is None:
        return kms_key_arn(table.arn, named_key(table))
    return kms_key_arn(table.arn, table.key_name or None)


def disabled(table: Table, request_id: str) -> ValidationException:
    return _refusal(
        "key disabled", "DisabledException", f"{key_arn(table)} is disabled.", request_id
    )


def not_found(table: Table, request_id: str) -> ValidationException:
    """For the key as the SSESpecification names it."""
    key = named_key(table) or MANAGED_ALIAS
    if key.startswith("alias/"):
        key = f"{kms_key_arn(table.arn, None).rpartition(':')[0]}:{key}"
    if ":alias/" in key:
        text = f"Alias {key} is not found."
    else:
        text = f"Key '{kms_key_arn(table.arn, key)}' does not exist"
    return _refusal("validation", "NotFoundException", text, request_id)


def _refusal(kind: str, code: str, text: str, request_id: str) -> ValidationException:
    return ValidationException(
        f"KMS {kind} error: {_MODEL}.{code}: {text} (Service: AWSKMS; Status Code: 400; "
        f"Error Code: {code}; Request ID: {request_id}; Proxy: null)"
    )
