"""Answers as bytes: headers, CRC."""

from __future__ import annotations

import zlib

import pytest

from stator_core.errors import ConditionalCheckFailedException, SerializationException
from stator_node.api.http.response import Answer, Answers
from stator_node.api.json_body import error_body


@pytest.fixture
def answers() -> Answers:
    answers = Answers(lambda: b"I" * 52)
    answers.set_date(1_800_000_000.0)
    return answers


def test_the_usual_answer_has_dynamodbs_headers_and_nothing_else(answers: Answers) -> None:
    assert answers.usual(b'{"Count":1}') == (
        b"HTTP/1.1 200 OK\r\n"
        b"Server: Server\r\n"
        b"Date: Fri, 15 Jan 2027 08:00:00 GMT\r\n"
        b"Content-Type: application/x-amz-json-1.0\r\n"
        b"Content-Length: 11\r\n"
        b"Connection: keep-alive\r\n"
        b"x-amzn-RequestId: " + b"I" * 52 + b"\r\n"
        b"x-amz-crc32: %d\r\n\r\n" % zlib.crc32(b'{"Count":1}') + b'{"Count":1}'
    )


def test_any_answer_can_be_the_usual_one(answers: Answers) -> None:
    assert answers.write(Answer(200, b"{}")) == answers.usual(b"{}")


def test_an_answer_to_head_tells_the_length_and_sends_no_body(answers: Answers) -> None:
    head = answers.write(Answer(200, b"healthy", send_body=False))

    assert b"Content-Length: 7\r\n" in head
    assert head.endswith(b"\r\n\r\n")


def test_the_empty_content_type_is_no_header(answers: Answers) -> None:
    assert b"Content-Type" not in answers.write(Answer(404, content_type=b""))


def test_an_error_has_its_type_its_text_and_its_members() -> None:
    error = ConditionalCheckFailedException(
        "The conditional request failed", Item={"a": {"S": "b"}}
    )

    assert error_body(error) == (
        b'{"__type":"com.amazonaws.dynamodb.v20120810#ConditionalCheckFailedException",'
        b'"message":"The conditional request failed","Item":{"a":{"S":"b"}}}'
    )
    assert error_body(SerializationException()) == (
        b'{"__type":"com.amazon.coral.service#SerializationException"}'
    )
