"""Requests as each service wants them, and answers of every form."""

from urllib.parse import parse_qsl

import pytest

from stator_node.features.console.client.protocols import answer_of, failure_of, request_of


@pytest.mark.parametrize(
    "operation,service,target",
    [
        ("GetItem", "dynamodb", "DynamoDB_20120810.GetItem"),
        ("streams:GetRecords", "dynamodb", "DynamoDBStreams_20120810.GetRecords"),
        ("monitoring:ListMetrics", "monitoring", "GraniteServiceVersion20100801.ListMetrics"),
    ],
)
def test_json_has_a_target(operation, service, target):
    made = request_of(operation, {"N": "1" * 38})

    assert (made.service, made.headers["x-amz-target"]) == (service, target)
    assert made.body == b'{"N":"%b"}' % (b"1" * 38)


def test_a_form_numbers_the_members_of_lists():
    made = request_of("iam:TagUser", {"Tags": [{"Key": "a&b=é"}], "Only": True, "Most": 2})

    assert dict(parse_qsl(made.body.decode())) == {
        "Action": "TagUser",
        "Version": "2010-05-08",
        "Tags.member.1.Key": "a&b=é",
        "Only": "true",
        "Most": "2",
    }


def test_lambda_has_members_in_path_query_and_body():
    changing = request_of("lambda:UpdateEventSourceMapping", {"UUID": "a/b?c", "Enabled": False})
    listing = request_of("lambda:ListEventSourceMappings", {"EventSourceArn": "a b/c"})

    assert (changing.method, changing.body) == ("PUT", b'{"Enabled":false}')
    assert changing.target.endswith("/event-source-mappings/a%2Fb%3Fc")
    assert (listing.method, listing.body) == ("GET", b"")
    assert listing.target.endswith("?EventSourceArn=a%20b%2Fc")


def test_xml_becomes_structures_lists_and_text():
    users = b"<Users><member><Name>a&amp;b</Name></member></Users><Tags/>"
    body = b'<Response xmlns="https://iam"><Result>%b</Result><Metadata/></Response>' % users

    assert answer_of(body) == {"Users": [{"Name": "a&b"}], "Tags": ""}
    assert answer_of(b"") == answer_of(b"<Response><Result/></Response>") == {}


@pytest.mark.parametrize(
    "headers,body",
    [
        ({}, b'{"__type":"com.amazon#Gone","message":"it is"}'),
        ({"x-amzn-errortype": "Gone"}, b'{"Message":"it is"}'),
        ({}, b"<Response><Error><Code>Gone</Code><Message>it is</Message></Error></Response>"),
    ],
)
def test_a_failure_has_a_code_and_a_message(headers, body):
    assert failure_of(headers, body)[:2] == ("Gone", "it is")


@pytest.mark.parametrize(
    "body", [b"[]", b"{}", b"Bad Gateway", b"<html>", b"<a/>", b"<a><b>c</b></a>"]
)
def test_what_a_proxy_says_is_no_failure_of_the_api(body):
    with pytest.raises(ValueError):
        failure_of({}, body)
