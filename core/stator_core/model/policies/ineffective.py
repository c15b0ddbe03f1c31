"""Finds statements that are meant to deny access and never can: a Deny of `tables/Secrets`.

A request that writes one is refused. `documents.parse` accepts them, so that one which is stored or
declared is loaded with a warning, and its other statements hold.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from stator_core.model.policies import arn_forms as forms
from stator_core.model.policies import context as keys
from stator_core.model.policies import vocabulary, wildcards
from stator_core.model.policies.checks import Condition
from stator_core.model.policies.mistakes import hint, quoted
from stator_core.model.policies.policy import Policy, PolicyRefused, Statement
from stator_core.model.policies.wildcards import Pattern


def _actions(names: str) -> frozenset[str]:
    return frozenset(f"dynamodb:{name.lower()}" for name in names.split())


_READS: Final = _actions("GetItem BatchGetItem Query Scan PartiQLSelect")
_WRITES: Final = _actions("PutItem UpdateItem DeleteItem ConditionCheckItem")
_PARTIQL: Final = _actions("PartiQLSelect PartiQLInsert PartiQLUpdate PartiQLDelete")
_OF_ITEMS: Final = _READS | _WRITES | _PARTIQL | _actions("BatchWriteItem")
_OF_STREAMS: Final = _actions("DescribeStream GetShardIterator GetRecords")
# No request is evaluated by these. Each stands for its parts.
_PARTS: Final = {
    "dynamodb:transactgetitems": _actions("GetItem"),
    "dynamodb:transactwriteitems": _WRITES,
    **dict.fromkeys(
        _actions("ExecuteStatement BatchExecuteStatement ExecuteTransaction"), _PARTIQL
    ),
}
# The resources of a DynamoDB action, unless that is a table alone. All may be denied on `*`.
_FORMS: Final[dict[str, tuple[str, ...]]] = {
    action: found
    for actions, found in (
        (_actions("Query Scan PartiQLSelect SearchVectors"), (forms.TABLE, forms.INDEX)),
        (
            _actions("DescribeContributorInsights UpdateContributorInsights"),
            (forms.TABLE, forms.INDEX),
        ),
        (_OF_STREAMS | _actions("ListStreams"), (forms.STREAM,)),
        (_actions("TagResource UntagResource ListTagsOfResource"), (forms.TABLE, forms.STREAM)),
        (
            _actions("PutResourcePolicy GetResourcePolicy DeleteResourcePolicy"),
            (forms.TABLE, forms.STREAM),
        ),
        (_actions("DescribeBackup DeleteBackup ListBackups"), (forms.BACKUP,)),
        (_actions("RestoreTableFromBackup StatorRestore"), (forms.TABLE, forms.BACKUP)),
        (_actions("DescribeExport"), (forms.EXPORT,)),
        (_actions("DescribeImport"), (forms.IMPORT,)),
        (_actions("DescribeGlobalTable DescribeGlobalTableSettings"), (forms.GLOBAL_TABLE,)),
        (
            _actions("CreateGlobalTable UpdateGlobalTable UpdateGlobalTableSettings"),
            (forms.TABLE, forms.GLOBAL_TABLE),
        ),
        (_actions("ListTables"), (forms.ALL_TABLES,)),
        (_actions("DescribeLimits ListGlobalTables ListContributorInsights"), ()),
        (_actions("ListBulkOperations StatorTakeOverArchive"), ()),
        (_actions("StatorDescribeArchive StatorDescribePool StatorExplainAccess"), ()),
        (_actions("StatorDescribeQuorumLoss StatorRecoverQuorum"), ()),
        (_actions("StatorDescribeLogLevel StatorUpdateLogLevel"), ()),
        (_actions("StatorDescribeUpgrade StatorFinalizeUpgrade"), ()),
        (frozenset(("s3:getobject", "s3:putobject")), (forms.OBJECT,)),
    )
    for action in actions
}
# The actions whose requests have a key.
_HAVE: Final = {
    keys.LEADING_KEYS: _OF_ITEMS - _actions("Scan"),
    keys.ATTRIBUTES: _OF_ITEMS,
    keys.RETURN_CONSUMED_CAPACITY: _OF_ITEMS,
    keys.SELECT: _READS,
    keys.RETURN_VALUES: _WRITES | _PARTIQL,
    keys.ENCLOSING_OPERATION: _WRITES | _PARTIQL | _actions("GetItem"),
    keys.FULL_TABLE_SCAN: _actions("PartiQLSelect"),
}
_SCALING: Final = (keys.SERVICE_NAMESPACE, keys.SCALABLE_DIMENSION)
_DIMENSIONS: Final = [
    f"dynamodb:{part}:{units}CapacityUnits"
    for part in ("table", "index")
    for units in ("Read", "Write")
]


def check(policy: Policy, account: str, attached_to: str | None = None) -> None:
    """Raise the first of `mistakes`, if there is one, as a PolicyRefused."""
    for mistake in mistakes(policy, account, attached_to):
        raise mistake


def mistakes(
    policy: Policy, account: str, attached_to: str | None = None
) -> Iterator[PolicyRefused]:
    """Yield a policy's ineffective parts. `attached_to` is the ARN of a resource policy's owner."""
    for statement in policy.statements:
        for member, reason in (
            *_of_resources(statement, account, attached_to),
            *_of_actions(statement),
            *_of_conditions(statement),
        ):
            yield PolicyRefused(f"statement {statement.number}, {member}", reason)


def _of_resources(
    statement: Statement, account: str, attached_to: str | None
) -> Iterator[tuple[str, str]]:
    resources = statement.resources
    if resources is None or statement.allows != resources.negated:
        return  # A mistake in the others only refuses more.
    member = "NotResource" if resources.negated else "Resource"
    patterns = [wildcards.widened(each) for each in resources.templates]
    if wrong := [reason for each in patterns if (reason := _malformed(each))]:
        yield member, wrong[0]
        return
    actions = _known_actions(statement)
    if statement.allows or (actions is None and attached_to is None):
        return
    wanted = _forms_of(actions or _actions("Query TagResource"), account, attached_to)
    if not any(each == (wildcards.Wild.ANY,) for each in patterns) and not any(
        forms.can_match(pattern, form) for pattern in patterns for form in wanted
    ):
        shown = " or ".join(map(_shown, wanted)) or "nothing else"
        yield member, f"this Deny never applies: its actions are judged on * and on {shown}"


def _malformed(pattern: Pattern) -> str | None:
    fields = wildcards.arn_fields(pattern)
    if fields is None or not all(isinstance(piece, str) for piece in fields[2]):
        return None
    service, text = wildcards.plain(fields[2]), quoted(wildcards.plain(pattern))
    known = forms.BY_SERVICE.get(service)
    if known is None:
        near = hint(service, ("dynamodb", "cloudwatch", "application-autoscaling"))
        return f"{text} matches nothing{near}" if near and service != "autoscaling" else None
    if any(forms.can_match(pattern, form) for form in known):
        return None
    field = forms.wrong_field(pattern, known)
    return f"{text} matches nothing: its {field} is not as in {_shown(known[0])}"


def _known_actions(statement: Statement) -> frozenset[str] | None:
    """Return the actions that a statement covers.

    The result is None if it names any but DynamoDB's and the reads of objects.
    """
    written = [each.lower() for each in statement.actions]
    if not written or not all(each.startswith("dynamodb:") or each in _FORMS for each in written):
        return None
    return frozenset(filter(statement.names_action, (*vocabulary.actions(), *_FORMS)))


def _forms_of(actions: frozenset[str], account: str, attached_to: str | None) -> list[str]:
    found = {form for action in actions for form in _FORMS.get(action, (forms.TABLE,))}
    if attached_to is None:
        return sorted(form.replace("{account}", account) for form in found)
    if "/stream/" in attached_to:
        return [attached_to] if forms.STREAM in found else []
    own = found & {forms.TABLE, forms.INDEX}
    return sorted(form.replace(forms.TABLE, attached_to) for form in own)


def _shown(form: str) -> str:
    named = {"partition": "aws", "region": "REGION", "account": "ACCOUNT", "name": "NAME"}
    return form.format(**named, path="ID", any="NAME")


def _of_actions(statement: Statement) -> Iterator[tuple[str, str]]:
    for written in () if statement.allows else statement.actions:
        parts = _PARTS.get(written.lower(), ())
        if parts and not any(map(statement.names_action, parts)):
            names = ", ".join(sorted(vocabulary.actions()[each] for each in parts))
            yield "Action", f"{written} is judged by its parts, so deny some of {names}"


def _of_conditions(statement: Statement) -> Iterator[tuple[str, str]]:
    actions = _known_actions(statement)
    for condition in statement.conditions:
        # An absent key does harm where it lifts a Deny, or where it leaves an Allow unbounded.
        does_harm = condition.holds({}) == statement.allows and not condition.variables
        if does_harm and (reason := _never_there(condition, None if statement.allows else actions)):
            yield f"Condition, {condition.name}, {quoted(condition.written_key)}", reason


def _never_there(condition: Condition, actions: frozenset[str] | None) -> str | None:
    key = condition.key
    if key.endswith("partitionkeyvalues"):
        return "no request has this key; write dynamodb:LeadingKeys"
    if key.startswith("application-autoscaling:") and key not in _SCALING:
        return f"there is no such key{hint(key, _SCALING)}"
    if key == keys.SCALABLE_DIMENSION and not condition.if_exists:
        is_meant = all(each.lower().startswith("dynamodb") for each in condition.written)
        if is_meant and not any(condition.holds({key: each}) for each in _DIMENSIONS):
            return f"this key is only ever {', '.join(_DIMENSIONS)}"
    if actions is None:
        return None
    is_tag_of_stream = key.startswith(keys.RESOURCE_TAG) and actions <= _OF_STREAMS
    if is_tag_of_stream or (key in _HAVE and actions.isdisjoint(_HAVE[key])):
        return "this Deny never applies: no request of its actions has this key"
    return None
