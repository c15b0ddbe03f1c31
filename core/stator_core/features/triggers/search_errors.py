"""Decides whether an error of the bulk API is caused by its document, and explains it.

The status does not tell: an absent ingest pipeline gives every document a 400, and even the same
type of error as a list of mixed values does. So only errors that are known to be about a document
make a dead letter. All others are waited out, because waiting is visible and needs no redrive.

Patterns match at the start of a reason only, because its later parts may quote an item's values.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator
from typing import Any, Final

from stator_core.features.triggers import outcomes
from stator_core.features.triggers.outcomes import Outcome
from stator_core.json_types import Json

_DOCUMENT_TYPES: Final = re.compile(
    "(mapper|mapper_parsing|document_parsing|strict_dynamic_mapping"
    # These are the causes when a CPU or a script of a pipeline cannot use a value.
    "|number_format|json_parse|json_e_o_f|date_time_parse|class_cast|null_pointer|arithmetic"
    r"|\w*index_out_of_bounds)_exception"
)
_DOCUMENT_REASONS: Final = re.compile(
    # from the mapping
    r"mapper (for )?\[|can't merge a non.object|object (mapping|field) |field name |limit of "
    # from Lucene
    r"|document contains |docvaluesfield |inconsistency of field |cannot change |startoffset must "
    # from the CPUs of a pipeline
    r"|((map|list) type )?field \[|unable to (convert|parse) |provided grok |dynamic method "
    r"|cannot (resolve|set|remove) \[|(\[.*\]|'.*') is (not an? |out of bounds)|empty docs",
    re.IGNORECASE | re.DOTALL,
)
# A wrong dynamic template fails only when a document needs it, as an error of parsing.
_TEMPLATE_REASONS: Final = re.compile(
    r"(analyzer|normalizer) \[|failed to find type parse|unknown (parameter \[.*\] on mapper|simil)"
    r"|no handler for type ",
    re.IGNORECASE,
)
_NOT_MAPPED: Final = re.compile(
    r"mapping set to \w+, dynamic introduction of \[(.*)\] within \[_doc\]"
)
_FIELD_LIMIT: Final = re.compile(r"Limit of total fields \[\d+\]")
_POSITION: Final = re.compile(r"^\[\d+:\d+\] ")  # Elasticsearch begins with a line and a column.
FIELDS_REMEDY: Final = (
    "Each key of a map is a field, and a text is two. Raise index.mapping.total_fields.limit, or "
    "set `dynamic` to false for a map whose keys vary. Then run `stator triggers redrive`"
)


def is_caused_by_document(status: int, error: Any, key_names: Collection[str]) -> bool:
    """Return whether an error is one document's fault.

    A strict mapping that lacks one of `key_names` is not, because every document has them.
    """
    causes = [*_causes(error)]
    if status != 400:
        return type_of(error) == "find_match"  # The dissect processor reports this as 500.
    for _, reason in causes:
        not_mapped = _NOT_MAPPED.match(reason)
        if _TEMPLATE_REASONS.match(reason) or (not_mapped and not_mapped[1] in key_names):
            return False
    return any(_DOCUMENT_TYPES.fullmatch(it) or _DOCUMENT_REASONS.match(why) for it, why in causes)


def refusal_of(error: Any) -> str:
    """Return the text of the dead letter."""
    for kind, reason in _causes(error):
        if limit := _FIELD_LIMIT.match(reason):
            return f"{kind}: {limit[0]} has been exceeded. {FIELDS_REMEDY}"
    return f"{type_of(error)}: {_reasons_of(error)}"


def failure_of(status: int, error: Any) -> Outcome:
    """Return the outcome of an error that is waited out.

    Only a pipeline's `fail` CPU uses a retry: its author may mean one document, or all.
    """
    kind, reasons = type_of(error), _reasons_of(error)
    cause = f"The index answers {status}" + (kind and f": {kind}")
    problem = cause + (reasons and f": {reasons}")
    is_away = kind != "fail_processor_exception"
    return outcomes.failed(problem, is_away=is_away, cause=outcomes.one_line(cause))


def has_met_field_limit(outcome: Outcome) -> bool:
    return any(reason.endswith(FIELDS_REMEDY) for _, reason in outcome.refused)


def with_widest_attribute(outcome: Outcome, mappings: Json) -> Outcome:
    """Name the attribute that has used up the fields. The refused item often does not have it."""
    counts = {name: _field_count(it) for name, it in mappings.get("properties", {}).items()}
    if not counts:
        return outcome
    name = max(counts, key=counts.__getitem__)
    cause = f"The index has {sum(counts.values())} fields, {counts[name]} of them in `{name[:100]}`"
    told = f"{cause}. {FIELDS_REMEDY}"
    refused = tuple((at, reason.replace(FIELDS_REMEDY, told)) for at, reason in outcome.refused)
    return outcome._replace(refused=refused)


def type_of(error: Any) -> str:
    return next((kind for kind, _ in _causes(error)), "")


def _field_count(field: Json) -> int:
    inner = field.get("properties") or field.get("fields") or {}
    return 1 + sum(map(_field_count, inner.values()))


def _reasons_of(error: Any) -> str:
    """Join an error's reasons.

    Each is cut, because the first may quote a long value and the next says what is wrong.
    """
    return ": ".join(reason[:220] for _, reason in _causes(error) if reason)


def _causes(error: Any) -> Iterator[tuple[str, str]]:
    """Yield the type and reason of an error and of its causes. A proxy's text yields nothing."""
    while isinstance(error, dict):
        yield str(error.get("type", "")), _POSITION.sub("", str(error.get("reason") or ""))
        error = error.get("caused_by")
