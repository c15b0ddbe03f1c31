"""Requests of the bulk API, and what its answers mean."""

import orjson
import pytest

from stator_core.features.triggers import opensearch
from stator_core.features.triggers.opensearch import Bulk
from stator_core.features.triggers.outcomes import Outcome
from stator_core.features.triggers.records import Record
from stator_core.features.triggers.trigger import NEEDS_NEW_IMAGES
from stator_core.model.feeds.stream import sequence_number

TAKEN = b'{"index":{"status":201}}'
KEY_IS_NOT_MAPPED = "mapping set to strict, dynamic introduction of [pk] within [_doc] is not"


def record(stamp, key, text="v", view="NEW_IMAGE"):
    """`text` None: of a delete."""
    keys = {"pk": {"S": key}}
    change = {"Keys": keys, "SequenceNumber": sequence_number(stamp), "StreamViewType": view}
    if text is not None:
        change["NewImage"] = keys | {"text": {"S": text}}
    return Record(stamp, "", "", "", orjson.dumps({"dynamodb": change}))


def result(status, kind=None, reason="why", **more):
    error = {"error": {"type": kind, "reason": reason} | more} if kind else {}
    return orjson.dumps({"index": {"status": status} | error})


def answered(*results):
    bulk = Bulk([record(at, str(at)) for at in range(len(results))])
    for actions in bulk.requests():
        bulk.note_answer(actions, 200, b'{"errors":true,"items":[%b]}' % b",".join(results))
    return bulk.outcome()


def test_only_an_item_s_last_record_is_sent_and_keys_and_values_stay_in_their_lines():
    odd = 'b"}}\n{"delete":{"_id":"a'
    bulk = Bulk([record(1, "a"), record(2, odd, odd), record(3, "a", None)])

    (actions,) = bulk.requests()

    assert [*map(orjson.loads, b"".join(it.lines for it in actions).splitlines())] == [
        {"delete": {"_id": "a", "version": 3, "version_type": "external"}},
        {"index": {"_id": odd, "version": 2, "version_type": "external"}},
        {"pk": odd, "text": odd},
    ]
    bulk.note_answer(actions, 200, b'{"errors":false,"items":[%b,%b]}' % (TAKEN, TAKEN))
    assert bulk.outcome() == Outcome(3)


def test_a_repeat_and_the_delete_of_nothing_are_done_and_a_refusal_has_its_reason():
    refusal = result(400, "mapper_parsing_exception", "x" * 999, caused_by={"reason": "no number"})

    outcome = answered(
        result(409, "version_conflict_engine_exception"), refusal, result(404), TAKEN
    )

    reason = f"mapper_parsing_exception: {'x' * 220}: no number"
    assert outcome == Outcome(4, refused=((1, reason),))


def versions_sent(records, results):
    """By request, and the outcome. `results` are by version, where it is not taken."""
    bulk, sent = Bulk(records), []
    for actions in bulk.requests():
        sent.append([records[each.place].stamp for each in actions])
        items = b",".join(results.get(version, TAKEN) for version in sent[-1])
        bulk.note_answer(actions, 200, b'{"errors":true,"items":[%b]}' % items)
    return sent, bulk.outcome()


def test_when_a_last_record_is_refused_the_earlier_ones_are_sent_back_to_the_last_delete():
    refusal, reason = result(400, "mapper_parsing_exception"), "mapper_parsing_exception: why"
    records = [record(0, "a"), record(1, "a", None), record(2, "a")]
    records += [record(3, "b"), record(4, "b"), record(5, "b"), record(6, "c"), record(7, "c")]

    sent, outcome = versions_sent(records, dict.fromkeys((2, 4, 5), refusal))

    assert sent == [[2, 5, 7], [1, 3, 4]]
    assert outcome == Outcome(8, refused=((2, reason), (4, reason), (5, reason)))


def test_an_earlier_record_is_not_done_before_the_index_has_taken_it_or_a_later_one():
    refusal, busy = result(400, "mapper_parsing_exception"), result(429, "rejected")
    records = [record(0, "a"), record(1, "a", None), record(2, "a")]

    for results, also_done in (({2: busy}, set()), ({2: refusal, 1: busy}, {2})):
        _, outcome = versions_sent(records, results)
        assert (outcome.done, outcome.also_done) == (1, also_done)


@pytest.mark.parametrize(
    "status, kind, reason",
    [
        (429, "rejected_execution_exception", "why"),
        (403, "cluster_block_exception", "why"),
        (503, "unavailable_shards_exception", "why"),
        (404, "index_not_found_exception", "why"),
        (400, "index_closed_exception", "why"),
        (400, "illegal_argument_exception", "no write index is defined for alias [a]"),
        (400, "illegal_argument_exception", "pipeline with id [absent] does not exist"),
        (400, "illegal_argument_exception", "Model not ready yet. Please deploy the model first."),
        (400, "illegal_argument_exception", "only write ops with an op_type of create are allowed"),
        (400, "routing_missing_exception", "routing is required for [a]/[1]"),
        (400, "mapper_parsing_exception", "failed to find type parsed [knn_vector] for [text]"),
        (400, "mapper_parsing_exception", "normalizer [x] not found for field [text]"),
        (400, "strict_dynamic_mapping_exception", KEY_IS_NOT_MAPPED),
        (400, "exception_of_a_plugin", "why"),
        (500, "illegal_state_exception", "Pipeline processor configured for non-existent pipeline"),
        (500, "fail_processor_exception", "why"),
    ],
)
def test_what_is_no_fault_of_the_document_is_sent_again_without_its_neighbours(
    status, kind, reason
):
    outcome = answered(TAKEN, result(status, kind, reason), TAKEN)

    said = f"The index answers {status}: {kind}"
    assert (outcome.done, outcome.also_done, outcome.refused) == (1, {2}, ())
    assert (outcome.problem, outcome.for_log) == (f"{said}: {reason}", said)
    assert outcome.is_away == (kind != "fail_processor_exception")


def test_a_request_that_is_too_large_is_halved_down_to_the_document_that_is():
    bulk, sent = Bulk([record(at, str(at), "v" * 999 * (at == 2)) for at in range(4)]), []

    for actions in bulk.requests():
        sent.append([each.place for each in actions])
        taken = b'{"errors":false,"items":[%b]}' % b",".join([TAKEN] * len(actions))
        bulk.note_answer(actions, *((413, b"") if 2 in sent[-1] else (200, taken)))

    assert sent == [[0, 1, 2, 3], [0, 1], [2, 3], [2], [3]]
    assert (bulk.outcome().done, [at for at, _ in bulk.outcome().refused]) == (4, [2])


def test_requests_are_bounded_and_none_follows_one_that_failed():
    many = [record(at, str(at)) for at in range(1001)]
    large = [record(at, str(at), "v" * 400_000) for at in range(5)]
    assert [*map(len, Bulk(many).requests())] == [1000, 1]
    assert [*map(len, Bulk(large).requests())] == [2, 2, 1]

    for status, body in ((429, b"<html>"), (200, b"{}"), (200, b'{"errors":false,"items":[]}')):
        requests = (bulk := Bulk(large)).requests()
        bulk.note_answer(next(requests), status, body)
        assert list(requests) == []
        assert bulk.outcome().problem and bulk.outcome().delivered == 0


def test_a_stream_without_new_images_deletes_nothing():
    bulk = Bulk([record(1, "a", None, "KEYS_ONLY"), record(2, "b", None, "KEYS_ONLY")])

    assert list(bulk.requests()) == []
    assert bulk.outcome() == Outcome(0, NEEDS_NEW_IMAGES, is_away=True)


@pytest.mark.parametrize(
    "mappings, is_in_order",
    [
        (opensearch.MAPPINGS, True),
        ({"dynamic": "strict"}, True),
        ({"dynamic_templates": [{"n": {"match_mapping_type": ["long", "double"]}}]}, True),
        ({"dynamic_templates": [{"s": {"match_mapping_type": "string"}}]}, False),
        ({"properties": {}}, False),
    ],
)
def test_an_index_must_have_decided_on_whole_numbers(mappings, is_in_order):
    indexes = {"music": {"mappings": mappings}}

    assert (opensearch.fault_of_mappings(orjson.dumps(indexes)) is None) == is_in_order
    assert "not that of a search index" in opensearch.fault_of_mappings(b"<html>").problem
