"""PutResourcePolicy, GetResourcePolicy and DeleteResourcePolicy: of a table, or of its stream.

In: a request body. Out: the table with its policies changed, and the answer. Whom a policy names,
and whether it shuts its writer out, is asked where the caller is known:
`authorization/evaluator.py`. AWS: API reference of the three operations.

A disabled stream keeps its policy. An expired stream's policy still guards its dead letters, until
the table's disabled streams have too many bytes of policies. If none of them has expired, a further
stream's policy is then refused.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Final

from stator_core.errors import LimitExceededException, PolicyNotFoundException, ValidationException
from stator_core.limits import STREAM_RETENTION_SECONDS
from stator_core.model.policies.normal_form import are_equivalent
from stator_core.model.tables.arn import ResourceArn, parse_resource_arn, stream_arn
from stator_core.model.tables.description import stream_label
from stator_core.model.tables.former import former_of_stream
from stator_core.model.tables.history import PolicyDeletion
from stator_core.model.tables.status import check_changeable
from stator_core.model.tables.table import ResourcePolicy, Table
from stator_core.model.values.rules import INVALID
from stator_core.requests.members.constraints import Violations
from stator_core.requests.members.shapes import BOOLEAN, STRING, Shape, Structure, check
from stator_core.requests.tables.settings import policy_of
from stator_core.requests.tables.tags import resource_not_found

NO_POLICY: Final = "NO_POLICY"
CONFIRM: Final = "ConfirmRemoveSelfResourceAccess"
# A stream is read for a day after it was switched off, and keeps its policy meanwhile.
KEPT_SECONDS: Final = STREAM_RETENTION_SECONDS + 3600
EARLIER_POLICIES_BYTES_MAX: Final = 64 * 1024  # Every replica reports them with its table.
_NOT_FOUND: Final = "Resource-based policy not found for the provided ResourceArn: "
_EXPECTING: Final[dict[str, Shape]] = {"ResourceArn": STRING, "ExpectedRevisionId": STRING}
PUT_SHAPE = Structure("PutResourcePolicyInput", {**_EXPECTING, "Policy": STRING, CONFIRM: BOOLEAN})
GET_SHAPE = Structure("GetResourcePolicyInput", {"ResourceArn": STRING})
DELETE_SHAPE = Structure("DeleteResourcePolicyInput", _EXPECTING)


@dataclass(frozen=True, slots=True)
class PolicyRequest:
    """A request of any of the three operations. Only a Put has a `document`."""

    resource: ResourceArn
    expected: str | None = None
    document: str = ""

    def get(self, table: Table) -> dict[str, Any]:
        if (present := self._present(table)) is None:
            raise PolicyNotFoundException(_NOT_FOUND + self.resource.text)
        return {"Policy": present.document, "RevisionId": present.revision}

    def put(
        self,
        table: Table,
        now: float,
        is_outdated: Callable[[ResourcePolicy], bool] = lambda _: False,
    ) -> tuple[Table, dict[str, Any]]:
        """Return the changed table and the answer.

        An equivalent policy keeps its revision, unless it `is_outdated`: a name in it has another
        holder now. Any other gets the time in milliseconds or more.
        """
        present = self._expected(table)
        check_changeable(table)
        if (
            present is not None
            and are_equivalent(present.document, self.document)
            and not is_outdated(present)
        ):
            return table, {"RevisionId": present.revision}
        revision = str(self._next_revision(table, now))
        new = ResourcePolicy(self.document, revision, self.resource.stream_label)
        others = [each for each in table.policies if each is not present]
        if present is None and new.stream_label is not None:
            others = policies_with_room(table, now)
        policies = [*others, new]
        policies.sort(key=lambda each: each.stream_label or "~")  # The table's is the last.
        return table.changed(policies=tuple(policies)), {"RevisionId": revision}

    def delete(self, table: Table, now: float) -> tuple[Table, dict[str, Any]]:
        """Return the changed table and the answer.

        A deletion has a revision too, which a repeat gets (ACK's capture DDB-TABLE-205).
        """
        if (present := self._expected(table)) is None:
            revision = self._revision_of_deletion(table)
            return table, {"RevisionId": str(revision)} if revision else {}
        # Until an undeleted or restored table is ACTIVE, a gateway may not know the policy that
        # forbids this.
        if table.status == "DELETING" or table.undeletions or table.fill is not None:
            check_changeable(table)
        rest = tuple(each for each in table.policies if each is not present)
        living = {None, table.latest_stream_label} - {present.stream_label}
        deletions = [other for other in table.policy_deletions if other.stream_label in living]
        deletions.append(PolicyDeletion(present.stream_label, self._next_revision(table, now)))
        table = table.changed(policies=rest, policy_deletions=tuple(deletions))
        return table, {"RevisionId": present.revision}

    def _revision_of_deletion(self, table: Table) -> int:
        for deletion in table.policy_deletions:
            if deletion.stream_label == self.resource.stream_label:
                return deletion.revision
        return 0

    def _next_revision(self, table: Table, now: float) -> int:
        present = self._present(table)
        last = int(present.revision) if present else self._revision_of_deletion(table)
        return max(int(now * 1000), last + 1)

    def _present(self, table: Table) -> ResourcePolicy | None:
        label = self.resource.stream_label
        present = table.policy_of(label)
        is_unknown = present is None and label not in (None, table.latest_stream_label)
        if is_unknown or former_of_stream(table, label):
            raise resource_not_found(self.resource)
        return present

    def _expected(self, table: Table) -> ResourcePolicy | None:
        """Return the present policy, and refuse it unless it is the one that is expected."""
        present, expected, name = self._present(table), self.expected, table.name
        if expected in (None, NO_POLICY if present is None else present.revision):
            return present
        asked = f"Requested update for policy with revision id {expected}, but"
        if present is None:
            why = f"{asked} table {name} has no associated policy."
        elif expected == NO_POLICY:
            why = (
                f"Requested policy update expecting none to be present for table {name}, but a "
                f"policy exists with revision id {present.revision}."
            )
        else:
            why = (
                f"{asked} the policy associated to target table {name} has revision id "
                f"{present.revision}."
            )
        raise PolicyNotFoundException(_NOT_FOUND + why)


def policies_with_room(table: Table, now: float) -> list[ResourcePolicy]:
    """Return the policies that stay beside a new stream's. Raises LimitExceededException.

    That of an expired stream goes only for lack of room, because it also guards dead letters.
    """
    sizes = {it.stream_label: len(it.document.encode()) for it in table.policies if it.stream_label}
    long_ago = stream_label(now - KEPT_SECONDS)
    while sum(sizes.values()) > EARLIER_POLICIES_BYTES_MAX:
        del sizes[oldest := min(sizes)]
        if min(sizes, default=long_ago) >= long_ago:  # A stream ends before the next one begins.
            raise LimitExceededException(
                f"The disabled streams of table {table.name} have over "
                f"{EARLIER_POLICIES_BYTES_MAX} bytes of policies. Wait a day until they expire, or "
                f"delete the policy of one, such as {stream_arn(table.arn, oldest)}"
            )
    return [each for each in table.policies if each.stream_label in (None, *sizes)]


def parse_put(body: dict[str, Any]) -> PolicyRequest:
    resource = _resource(body, PUT_SHAPE)
    document = policy_of(body["Policy"]) or ""
    return PolicyRequest(resource, body.get("ExpectedRevisionId"), document)


def parse_get(body: dict[str, Any]) -> PolicyRequest:
    return PolicyRequest(_resource(body, GET_SHAPE))


def parse_delete(body: dict[str, Any]) -> PolicyRequest:
    return PolicyRequest(_resource(body, DELETE_SHAPE), body.get("ExpectedRevisionId"))


def _resource(body: dict[str, Any], shape: Structure) -> ResourceArn:
    check(body, shape)
    violations, text = Violations(), body.get("ResourceArn")
    violations.require("resourceArn", text)
    violations.length("resourceArn", text, 1, 1283)
    if shape is PUT_SHAPE:
        violations.require("policy", body.get("Policy"))
    if shape is not GET_SHAPE:
        violations.length("expectedRevisionId", body.get("ExpectedRevisionId"), 1, 255)
    violations.raise_any()
    parts = body["ResourceArn"].split(":", 5)
    if parts[0] == "arn" and len(parts) == 6 and parts[2] != "dynamodb":
        raise ValidationException(f"{INVALID}Invalid resource Arn: {text}")
    return parse_resource_arn(body["ResourceArn"])
