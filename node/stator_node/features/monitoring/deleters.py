"""Logs who has deleted or purged a table. Only a gateway knows the principal and its address."""

from __future__ import annotations

import logging
from functools import partial
from typing import Final

from stator_core.errors import DynamoDBError
from stator_core.features.monitoring.callers.history import shortened
from stator_core.json_types import Body
from stator_node.interfaces import ApiOperation, Caller
from stator_node.pending import Pending, begun
from stator_node.printing import printable

logger = logging.getLogger(__name__)

VERBS: Final = {"DeleteTable": "deleted", "StatorPurgeTable": "purged"}
NAME_CHARACTERS_MAX: Final = 400  # enough for a table's ARN


def log_deleters(operations: dict[str, ApiOperation]) -> None:
    for name, verb in VERBS.items():
        if name in operations:
            operations[name] = partial(_logged, verb, operations[name])


def _logged(verb: str, operation: ApiOperation, body: Body, caller: Caller) -> Pending[bytes]:
    answer = begun(partial(operation, body, caller))
    answer.listen(partial(_log, verb, body, caller))
    return answer


def _log(verb: str, body: Body, caller: Caller, done: Pending[bytes]) -> None:
    if isinstance(done.error, DynamoDBError) and done.error.http_status < 500:
        return
    who = f"access key {caller.access_key}" if caller.principal is None else caller.principal.arn
    logger.info(
        "table %s %s %s by %s from %s",
        printable(str(body.get("TableName"))[:NAME_CHARACTERS_MAX]),
        "was" if done.error is None else "may have been",
        verb,
        printable(shortened(who)),
        caller.origin.address or "this process",
    )
