"""Other services at DynamoDB's endpoint, as botocore speaks to them in each protocol."""

import asyncio
import contextlib
import time
from datetime import UTC, datetime

import cbor2
import orjson
import pytest
from botocore.exceptions import ClientError

from stator_core.errors import ServiceUnavailable, ValidationException
from stator_core.services import ServiceError
from stator_node.api.access_keys import AccessKeys
from stator_node.api.http.services.dispatcher import BODY_BYTES_MAX
from stator_node.api.unauthenticated_limit import NOBODY
from support.api.http_wire import ACCESS_KEY, SECRET, ScriptedExecutor, request, run, serving, sign
from support.service_clients import PROTOCOLS, client_of

KEYS = AccessKeys.from_environment(f"{ACCESS_KEY}:{SECRET}")
NOON = datetime(2027, 1, 15, 12, tzinfo=UTC)
LIST = "monitoring:ListMetrics"
FORM = {"content_type": "application/x-www-form-urlencoded", "without": ("x-amz-target",)}
CBOR = {
    "url": "/service/GraniteServiceVersion20100801/operation/ListMetrics",
    "content_type": "application/cbor",
    "smithy_protocol": "rpc-v2-cbor",
    "without": ("x-amz-target",),
}
JSON = {"x_amz_target": "GraniteServiceVersion20100801.ListMetrics"}
each_protocol = pytest.mark.parametrize("protocol", PROTOCOLS)


def called(executor, call, protocol="json", service="cloudwatch", secret=SECRET):
    """What `call(client)` returns or raises, through a server that verifies signatures."""

    async def scenario():
        async with serving(executor, access_keys=KEYS) as served:
            served.clock.set_now(time.time())
            url = f"http://127.0.0.1:{served.endpoint.port}"
            client = client_of(service, url, protocol, key=ACCESS_KEY, secret=secret)
            with contextlib.closing(client):
                results.append(await asyncio.to_thread(call, client))

    results = []
    run(scenario())
    return results[0]


def refused(executor, call=lambda client: client.list_metrics(), **how):
    with pytest.raises(ClientError) as raised:
        called(executor, call, **how)
    response = raised.value.response
    error = response["Error"]
    return response["ResponseMetadata"]["HTTPStatusCode"], error["Code"], error["Message"]


def raising(error, operation=LIST):
    def fail(_):
        raise error

    return ScriptedExecutor(**{operation: fail})


def replies_to(*wires, keys=None):
    async def scenario():
        async with serving(executor, access_keys=keys) as served:
            client = await served.connect()
            await client.send(*wires)
            replies.extend([await client.reply() for _ in wires])

    executor, replies = ScriptedExecutor(**{LIST: lambda _: b"{}"}), []
    run(scenario())
    return replies, executor.calls


@each_protocol
def test_the_executor_gets_the_same_json_from_every_protocol(protocol):
    executor = ScriptedExecutor(**{"monitoring:GetMetricData": lambda _: b"{}"})
    metric = {"MetricName": "a&b=c ü+", "Dimensions": [{"Name": "Period", "Value": "60"}]}
    queries = [
        *({"Id": f"e{number}", "Expression": "1", "ReturnData": False} for number in range(11)),
        {"Id": "m", "MetricStat": {"Metric": metric, "Period": 60, "Stat": "Sum"}},
        {"Id": "n", "MetricStat": {"Metric": {"Dimensions": []}}},
    ]
    asked = {"MetricDataQueries": queries, "StartTime": NOON, "EndTime": NOON}

    called(executor, lambda client: client.get_metric_data(**asked), protocol)

    [(_, body, caller)] = executor.calls
    assert body == asked | {"StartTime": NOON.timestamp(), "EndTime": NOON.timestamp()}
    assert (caller.access_key, caller.region) == (ACCESS_KEY, "us-east-1")


@each_protocol
def test_a_client_reads_the_same_answer_in_every_protocol(protocol):
    point = {"Timestamp": int(NOON.timestamp()), "Sum": 3, "ExtendedStatistics": {"p9.9": 1e-7}}
    answer = {"Label": "</Label>&amp;\r\n", "Datapoints": [point]}
    executor = ScriptedExecutor(
        **{"monitoring:GetMetricStatistics": lambda _: orjson.dumps(answer)}
    )

    got = called(executor, lambda client: client.get_metric_statistics(Period=60), protocol)

    metadata = got.pop("ResponseMetadata")
    assert got == answer | {"Datapoints": [point | {"Timestamp": NOON}]}
    assert metadata["RequestId"] == metadata["HTTPHeaders"]["x-amzn-requestid"]


def test_cbor_has_doubles_and_tagged_times_where_json_has_whole_numbers():
    async def scenario():
        answer = b'{"Timestamps":[60],"Values":[2],"Period":60,"ExtendedStatistics":{"p1":1}}'
        async with serving(ScriptedExecutor(**{LIST: lambda _: answer})) as served:
            replies.append(await (await served.connect()).ask(request(body=b"", **CBOR)))

    replies = []
    run(scenario())

    got = cbor2.loads(replies[0].body)
    assert replies[0].headers["smithy-protocol"] == "rpc-v2-cbor"
    assert got.pop("Timestamps") == [datetime.fromtimestamp(60, UTC)]
    assert repr(got) == "{'Values': [2.0], 'Period': 60, 'ExtendedStatistics': {'p1': 1.0}}"


@each_protocol
def test_each_error_has_cloudwatchs_code_and_status(protocol):
    gone = ServiceError("ResourceNotFound", "<gone>", status=404)
    wrong = ServiceError("InvalidParameterValueException", "no", "InvalidParameterValue")

    assert [
        refused(executor, protocol=protocol)
        for executor in (
            *map(raising, (gone, wrong, ServiceUnavailable("away"), ZeroDivisionError())),
            ScriptedExecutor(),
        )
    ] == [
        (404, "ResourceNotFound", "<gone>"),
        (400, "InvalidParameterValue", "no"),
        (503, "ServiceUnavailable", "away"),
        (500, "InternalServiceError", "Internal server error"),
        (400, "InvalidAction", f"Stator does not serve {LIST}"),
    ]


def test_auto_scaling_has_its_own_envelope():
    operation = "application-autoscaling:DescribeScalableTargets"
    how = {"service": "application-autoscaling", "call": lambda it: it.describe_scalable_targets()}
    missing = ServiceError("ObjectNotFoundException", "none")

    assert refused(raising(missing, operation), **how) == (400, "ObjectNotFoundException", "none")
    assert refused(raising(ValidationException("no"), operation), **how)[1] == "ValidationException"
    assert refused(raising(KeyError(), operation), **how)[:2] == (500, "InternalServiceException")


@each_protocol
def test_a_wrong_secret_reaches_no_operation(protocol):
    executor = ScriptedExecutor(**{LIST: lambda _: b"{}"})

    assert refused(executor, protocol=protocol, secret="no")[:2] == (403, "SignatureDoesNotMatch")
    assert executor.calls == []


def test_a_signature_for_one_service_opens_no_other():
    """Each comes after a good request with the same scope, which a verifier remembers."""
    listing, put = "GraniteServiceVersion20100801.ListMetrics", "DynamoDB_20120810.PutItem"
    asked = [(put, "dynamodb"), (listing, "monitoring"), (listing, "dynamodb"), (put, "monitoring")]
    asked.append((listing, "application-autoscaling"))

    wires = (sign(target=target, service=service).wire() for target, service in asked)
    replies, calls = replies_to(*wires, keys=KEYS)

    assert [reply.status for reply in replies] == [200, 200, 403, 400, 403]
    assert "correct service: 'monitoring'" in replies[2].json["message"]
    assert [call[0] for call in calls] == ["PutItem", LIST]


def test_dynamodbs_prefix_and_another_services_do_not_mix():
    replies, calls = replies_to(
        request(LIST), request(x_amz_target="GraniteServiceVersion20100801.PutItem")
    )

    assert ([reply.status for reply in replies], calls) == ([400, 400], [])


@pytest.mark.parametrize(
    "body, how",
    [
        (b"{", JSON),
        (b"[]", JSON),
        (b'{"a":' * 300 + b"1" + b"}" * 300, JSON),
        (b"\xbf", CBOR),
        (b"\x81" * 100_000 + b"\x01", CBOR),
        (cbor2.dumps({"a": b"bytes"}), CBOR),
        (cbor2.dumps({1: 2}), CBOR),
        (cbor2.dumps({"a": 10**30}), CBOR),
        (cbor2.dumps({"a": [[]] * 2}, value_sharing=True), CBOR),
        *(
            (b"Action=ListMetrics&Version=2010-08-01&" + fields, FORM)
            for fields in (
                b"a=%ff",
                b"a=1&a.b=2",
                b"a.b=2&a=1",
                b"a.member.2=x",
                b"a.member=x",
                b"a." * 10_000 + b"a=1",
                b"a=1&" * 30_000,
                b"Period=soon",
                b"Period=" + b"9" * 30,
                b"StartTime=noon",
                b"ReturnData=perhaps",
            )
        ),
    ],
    ids=lambda each: repr(each[-24:]) if isinstance(each, bytes) else "",
)
def test_a_body_that_cannot_be_read_is_refused_and_the_connection_goes_on(body, how):
    (reply, after), calls = replies_to(request(body=body, **how), request())

    assert (reply.status, after.status) == (400, 200)
    assert b"MalformedInput" in reply.body
    assert [call[0] for call in calls] == ["PutItem"]


def test_a_body_over_the_limit_is_not_read():
    [reply], calls = replies_to(request(body=b" " * BODY_BYTES_MAX + b"{}", **JSON))

    assert (reply.status, calls) == (413, [])


def test_a_form_of_an_unknown_service_is_not_found():
    body = b"Action=ListQueues&Version=2012-11-05"

    assert replies_to(request(body=body, **FORM))[0][0].status == 404


UNSIGNED = b"Action=AssumeRoleWithWebIdentity&Version=2011-06-15"


def unsigned(*bodies):
    async def scenario():
        async with serving(executor, access_keys=KEYS) as served:
            client = await served.connect()
            for body in bodies:
                form = FORM | {"without": ("x-amz-target", "authorization")}
                await client.send(request(body=body, **form))
                replies.append(await client.reply())

    names = ("sts:AssumeRoleWithWebIdentity", "sts:AssumeRole")
    executor, replies = ScriptedExecutor(**dict.fromkeys(names, lambda _: b"{}")), []
    run(scenario())
    return replies, executor.calls


def test_one_operation_needs_no_signature_and_its_caller_is_no_administrator():
    others = (UNSIGNED + b"&Action=AssumeRole", b"Action=AssumeRole&Version=2011-06-15")

    replies, [(name, _, caller)] = unsigned(UNSIGNED, *others)

    assert [reply.status for reply in replies] == [200, 403, 403]
    assert (name, caller.principal) == ("sts:AssumeRoleWithWebIdentity", NOBODY)


def test_its_size_and_rate_are_bounded_before_it_is_read():
    large = UNSIGNED + b"&Policy=" + b"x" * 40_000

    replies, calls = unsigned(large + b"x" * 10_000, UNSIGNED + b"&a=b" * 40, *[large] * 11)

    assert [reply.status for reply in replies[:3]] == [413, 413, 200]
    assert b"<Code>Throttling</Code>" in replies[-1].body
    assert len(calls) <= 10
