"""One record: who asked for what, and how it ended. AWS: "CloudTrail record contents".

It has all of CloudTrail's members but `tlsDetails`. `sourceIPAddress` may be a proxy's.
`additionalEventData` has the `errorCodes` of a request's parts, and the members that were `omitted`
for their size. The Region that a request is passed on to records it without its key.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final, NamedTuple

import orjson

from stator_core.errors import DynamoDBError
from stator_core.features.access.audit import data, event_selection, management
from stator_core.features.access.audit.statements import REDACTED
from stator_core.json_types import Body
from stator_core.model.policies.context import TOKEN_ISSUE_TIME
from stator_core.model.policies.principal import Principal, PrincipalType, root_arn
from stator_core.model.tables.arn import table_arn
from stator_core.model.tables.table import Table
from stator_core.requests.references.members import stream_of
from stator_core.services import STS, ServiceError
from stator_core.times import time_text

ACCESS_DENIED: Final = "AccessDenied"
INTENT: Final = "StatorIntent"  # the eventType of a change that is about to be carried out
MEMBERS_BYTES_MAX: Final = 140_000  # of parameters, and of elements: the largest policy fits
_TEXT_CHARACTERS_MAX: Final = 1_024
_MALFORMED: Final = ("ValidationException", "SerializationException")
# Errors whose messages quote nothing of a request but the names of tables.
_QUOTE_NOTHING: Final = frozenset(
    (
        *(ACCESS_DENIED, "ConditionalCheckFailedException", "TransactionCanceledException"),
        *("ProvisionedThroughputExceededException", "ResourceNotFoundException"),
    )
)


class Who(NamedTuple):
    principal: Principal | None  # None: an administrator
    access_key: str
    account: str
    region: str
    address: str
    user_agent: str


class AuditEvent(NamedTuple):
    operation: str
    body: Body
    who: Who
    at: float
    request_id: str


class Outcome(NamedTuple):
    """How a request ended. `codes` has the codes of a transaction's or statement batch's parts."""

    answer: bytes = b""
    code: str | None = None
    message: str | None = None
    codes: tuple[str, ...] = ()

    @property
    def is_refused(self) -> bool:
        return self.code == ACCESS_DENIED or ACCESS_DENIED in self.codes


class Record(NamedTuple):
    """An audit record. `line` is its JSON without a line end; the other fields serve look-ups."""

    line: bytes
    at: float
    event_id: str
    name: str
    principal: str
    tables: list[str]
    error: str | None


def answered(operation: str, answer: bytes) -> Outcome:
    if operation != "BatchExecuteStatement" or b'"Error"' not in answer:
        return Outcome(answer)
    errors = (each.get("Error", {}) for each in orjson.loads(answer)["Responses"])
    return Outcome(answer, codes=tuple(each.get("Code", "None") for each in errors))


def failed(error: BaseException) -> Outcome:
    if not isinstance(error, DynamoDBError):
        return Outcome(code="InternalServerError")
    code = error.code if isinstance(error, ServiceError) else error.name()
    codes = tuple(each["Code"] for each in error.members.get("CancellationReasons", ()))
    return Outcome(b"", ACCESS_DENIED if ACCESS_DENIED in code else code, error.message, codes)


@dataclass(frozen=True, slots=True)
class Recorder:
    """Builds audit records. `tables` are the current tables. For `values`, see `data.py`."""

    tables: Mapping[str, Table]
    values: str = "none"

    def record(self, act: AuditEvent, outcome: Outcome | None, event_id: str) -> Record:
        """Build the record of a request.

        Without an outcome, it records the intent to execute it.
        """
        operation, body, who = act.operation, act.body, act.who
        service, _, name = operation.rpartition(":")
        is_data = operation in event_selection.DATA
        only_reads = event_selection.only_reads(operation, body)
        ended, tables = outcome or Outcome(), event_selection.tables_of(operation, body)
        identity, omitted = _identity(who), list[str]()
        elements: Body = {}
        if ended.answer and not is_data and (not only_reads or service == STS):
            elements = management.elements(orjson.loads(ended.answer))
        members = {
            "eventVersion": "1.08",
            "userIdentity": identity,
            "eventTime": time_text(act.at),
            "eventSource": f"{service or 'dynamodb'}.amazonaws.com",
            "eventName": name,
            "awsRegion": who.region[:_TEXT_CHARACTERS_MAX],
            "sourceIPAddress": who.address,
            "userAgent": who.user_agent,
            **self._error(act, ended),
            "requestParameters": _fitted(self._parameters(act, ended), omitted),
            "responseElements": _fitted(elements, omitted),
            "requestID": act.request_id,
            "eventID": event_id,
            "readOnly": only_reads,
            "resources": self._resources(act, tables),
            "eventType": "AwsApiCall" if outcome else INTENT,
            **({} if service else {"apiVersion": "2012-08-10"}),
            "managementEvent": not is_data,
            "recipientAccountId": who.account,
            "eventCategory": "Data" if is_data else "Management",
        }
        more = {"errorCodes": ended.codes, "omitted": omitted}
        if ended.codes or omitted:
            members["additionalEventData"] = {key: each for key, each in more.items() if each}
        line, principal = orjson.dumps(members), identity.get("arn", "anonymous")
        return Record(line, act.at, event_id, name, principal, tables, ended.code)

    def _parameters(self, act: AuditEvent, outcome: Outcome) -> Body:
        if act.operation not in event_selection.DATA:
            return management.parameters(act.body)
        showing = data.Showing(self.values, self._key_names, outcome.code in _MALFORMED)
        return showing.parameters(act.body)

    def _key_names(self, name: str) -> tuple[str, ...]:
        return self.tables[name].key_names if name in self.tables else ()

    def _error(self, act: AuditEvent, outcome: Outcome) -> Body:
        """Return the record's error code and message.

        A message may quote the request, so it is redacted unless the whole request is shown.
        """
        if outcome.code is None:
            return {}
        if act.operation in event_selection.DATA:
            shows_all = self.values == "all"
        else:
            shows_all = management.ASKED.issuperset(act.body)
        is_shown = shows_all or outcome.code in _QUOTE_NOTHING
        message = (outcome.message or "")[:_TEXT_CHARACTERS_MAX] if is_shown else REDACTED
        return {"errorCode": outcome.code, "errorMessage": message}

    def _resources(self, act: AuditEvent, names: list[str]) -> list[Body]:
        who, known = act.who, self.tables
        kind = "Table"
        arns = [
            known[n].arn if n in known else table_arn(who.region, who.account, n) for n in names
        ]
        if names and act.operation in (*event_selection.OF_STREAMS, "DescribeStream"):
            kind, arns = "Stream", [(stream_of(act.body) or "")[:_TEXT_CHARACTERS_MAX]]
        return [
            {"accountId": who.account, "type": f"AWS::DynamoDB::{kind}", "ARN": a} for a in arns
        ]


def of_service(event: AuditEvent) -> Record:
    """Return the record of what Stator itself has done. Its body holds only names and reasons."""
    who, tables = event.who, [event.body["TableName"]] if "TableName" in event.body else []
    resource = {"accountId": who.account, "type": "AWS::DynamoDB::Table"}
    members = {
        "eventVersion": "1.08",
        "userIdentity": {"accountId": who.account, "invokedBy": who.user_agent},
        "eventTime": time_text(event.at),
        "eventSource": "dynamodb.amazonaws.com",
        "eventName": event.operation,
        "awsRegion": who.region,
        "sourceIPAddress": who.address,
        "userAgent": who.user_agent,
        "requestParameters": None,
        "responseElements": None,
        "requestID": event.request_id,
        "eventID": event.request_id,
        "readOnly": False,
        "resources": [resource | {"ARN": table_arn(who.region, who.account, it)} for it in tables],
        "eventType": "AwsServiceEvent",
        "managementEvent": True,
        "recipientAccountId": who.account,
        "serviceEventDetails": {data.lowered(name): each for name, each in event.body.items()},
        "eventCategory": "Management",
    }
    line = orjson.dumps(members)
    return Record(line, event.at, event.request_id, event.operation, who.user_agent, tables, None)


def _identity(who: Who) -> dict[str, Any]:
    principal, account = who.principal, who.account
    known = {"accountId": account, "accessKeyId": who.access_key[:_TEXT_CHARACTERS_MAX]}
    if principal is None:
        return {"type": "Root", "principalId": account, "arn": root_arn(account), **known}
    if principal.type == PrincipalType.FEDERATED:
        return {"type": "WebIdentityUser"}
    kind = "IAMUser" if principal.type == PrincipalType.USER else str(principal.type)
    identity: Body = {"type": kind, "principalId": principal.user_id, "arn": principal.arn, **known}
    if principal.type == PrincipalType.USER:
        identity["userName"] = principal.arn.rpartition("/")[2]
    if principal.role_arn is not None:
        issuer = {
            "type": "Role",
            "principalId": principal.user_id.partition(":")[0],
            "arn": principal.role_arn,
            "accountId": account,
            "userName": principal.role_arn.rpartition("/")[2],
        }
        began = {"creationDate": principal.keys.get(TOKEN_ISSUE_TIME), "mfaAuthenticated": "false"}
        identity["sessionContext"] = {"sessionIssuer": issuer, "attributes": began}
    return identity


def _fitted(members: Body, omitted: list[str]) -> Body | None:
    """Drop the largest members until the rest fit, and add their names to `omitted`.

    That way, padding one member cannot hide another.
    """
    sizes = {name: _size(each) for name, each in members.items()}
    while sum(sizes.values()) > MEMBERS_BYTES_MAX:
        omitted.append(max(sizes, key=sizes.__getitem__))
        del sizes[omitted[-1]]
    return {name: members[name] for name in sizes} or None


def _size(value: Any) -> int:
    try:
        return len(orjson.dumps([[value]]))  # It is nested as deeply as in the record.
    except orjson.JSONEncodeError:
        return MEMBERS_BYTES_MAX + 1
