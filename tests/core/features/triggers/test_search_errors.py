"""Which errors of the bulk API a document has caused. Most texts are OpenSearch 3.5's, cut."""

import pytest

from stator_core.features.triggers import search_errors

ILLEGAL, PARSING = "illegal_argument", "mapper_parsing"
NOT_MAPPED = "[1:7] mapping set to strict, dynamic introduction of [{}] within [{}] is not allowed"


def error(kind, reason, *cause):
    return {"type": f"{kind}_exception", "reason": reason, "caused_by": cause and error(*cause)}


@pytest.mark.parametrize(
    "said",
    [
        (ILLEGAL, "mapper [l] cannot be changed from type [double] to [text]"),
        (ILLEGAL, "can't merge a non object mapping [l] with an object mapping"),
        (ILLEGAL, "Limit of mapping depth [20] has been exceeded due to object field [e.e]"),
        (ILLEGAL, "Document contains at least one immense term in field"),
        (ILLEGAL, "Field name [w] is longer than the limit of [100] characters"),
        (ILLEGAL, "Inconsistency of field data structures across documents for field"),
        (ILLEGAL, 'cannot change field "_tombstone" from index options=NONE'),
        (ILLEGAL, "field [n] not present as part of path [n]"),
        (ILLEGAL, "unable to parse date [x]"),
        (ILLEGAL, "Provided Grok expressions do not match field value: [x]"),
        (ILLEGAL, "JsonParseException", "json_parse", "Unrecognized token 'x'"),
        ("script", "runtime error", "null_pointer", "Cannot invoke"),
        (PARSING, "failed to parse field [n]. Preview of field's value: 'analyzer [a]'"),
        ("document_parsing", "[1:9] failed to parse field [n] of type [double]"),
        ("strict_dynamic_mapping", NOT_MAPPED.format("other", "_doc")),
        ("strict_dynamic_mapping", NOT_MAPPED.format("pk", "map")),
    ],
)
def test_these_are_caused_by_the_document(said):
    assert search_errors.is_caused_by_document(400, error(*said), ["pk"])
    assert not search_errors.is_caused_by_document(503, error(*said), ["pk"])


@pytest.mark.parametrize(
    "said",
    [
        (PARSING, "failed to parse", ILLEGAL, "analyzer [a] has not been configured in mappings"),
        (PARSING, "unknown parameter [foo] on mapper [a] of type [keyword]"),
        ("script", "runtime error", ILLEGAL, "The model is not deployed"),
        ("strict_dynamic_mapping", NOT_MAPPED.format("pk", "_doc")),
    ],
)
def test_these_only_look_like_it(said):
    assert not search_errors.is_caused_by_document(400, error(*said), ["pk"])


def test_the_limit_of_fields_has_its_remedy_also_where_it_is_only_the_cause():
    limit = "Limit of total fields [1000] has been exceeded"
    said = error("document_parsing", "failed to parse", ILLEGAL, f"{limit} while adding")

    assert search_errors.refusal_of(said).endswith(f"{limit}. {search_errors.FIELDS_REMEDY}")
