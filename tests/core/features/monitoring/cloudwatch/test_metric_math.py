"""Expressions of GetMetricData, from their text to their points."""

from contextlib import suppress

import orjson
import pytest
from hypothesis import given
from hypothesis import strategies as st

from stator_core.errors import ValidationException
from stator_core.features.monitoring.cloudwatch import metric_math, metric_operations
from stator_core.model.samples import of_table
from support.monitoring.past_minutes import BEGIN, finish, minutes, reads, refusal, stat

_ = None
PAST = reads("Music", 1, 2, _, 8) | reads("Orders", _, 4, 0, 2, _)
PAST[of_table("Reads", "Music", "ByYear")] = minutes(9)
PAST[of_table("Writes", "Music")] = minutes(7)


def results(expression, *others, **more):
    queries = [stat("a", "Music"), stat("b", "Orders"), stat("slow", "Music", period=120)]
    queries = [each | {"ReturnData": False} for each in queries[: 3 if "slow" in expression else 2]]
    queries += [*others, {"Id": "e", "Expression": expression, **more}]
    body = {"MetricDataQueries": queries, "StartTime": BEGIN, "EndTime": BEGIN + 300}
    answer = finish(metric_operations.get_metric_data(body, BEGIN + 300), PAST)
    return [each for each in answer["MetricDataResults"] if each["Id"] == "e"]


def five_minutes(result):
    points = dict(zip(result["Timestamps"], result["Values"], strict=True))
    return [points.get(BEGIN + 60 * minute) for minute in range(5)]


@pytest.mark.parametrize(
    "expression, expected",
    [
        ("a + b", [1, 6, 0, 10, _]),
        ("a / b", [_, 0.5, _, 4, _]),
        ("60 * a / PERIOD(a)", [1, 2, _, 8, _]),
        ("10 - a - 2 * 3", [3, 2, _, -4, _]),
        ("-a ^ 2", [-1, -4, _, -64, _]),
        ("a * 2 ^ 3 ^ 0 * 1e1 * .5", [10, 20, _, 80, _]),
        ("(a + 1) * -1", [-2, -3, _, -9, _]),
        ("a * 1e308", [1e308, _, _, _, _]),
        ("a > 1 AND b > 2 || a == 1", [1, 1, 0, 0, _]),
        ("ABS(FLOOR(-a / 4)) + CEIL(a / 16)", [2, 2, _, 3, _]),
        ("LOG10(b * 0 + 100) + LOG(b - b)", [_, 2, 2, 2, _]),
        ("SUM(METRICS())", [1, 6, 0, 10, _]),
        ("AVG([a, b])", [1, 3, 0, 5, _]),
        ("MIN(METRICS('b'))", [_, 4, 0, 2, _]),
        ("STDDEV([a, b])", [0, 1, 0, 3, _]),
        ("MAX(METRICS() * 2)", [2, 8, 0, 16, _]),
        ("a / MAX(a) * DATAPOINT_COUNT(a)", [0.375, 0.75, _, 3, _]),
        ("TIME_SERIES(METRIC_COUNT(REMOVE_EMPTY([a, b / 0])))", [1] * 5),
        ("FILL(a, 0)", [1, 2, 0, 8, 0]),
        ("FILL(b, a)", [1, 4, 0, 2, _]),
        ("FILL(a, REPEAT)", [1, 2, 2, 8, 8]),
        ("FILL(a, LINEAR)", [1, 2, 5, 8, _]),
        ("IF(a > 1, b, -1)", [-1, 4, _, 2, _]),
        ("IF(b > 1, a)", [_, 2, _, 8, _]),
        ("IF(0, a, b)", [_, 4, 0, 2, _]),
        ("DIFF(a)", [_, 1, _, 6, _]),
        ("RATE(a) * DIFF_TIME(a)", [_, 1, _, 6, _]),
        ("RUNNING_SUM(a)", [1, 3, _, 11, _]),
        ("slow + b", [7, _, 10, _, _]),
        ("SUM(SEARCH('{AWS/DynamoDB,TableName} Reads', 'Sum', 300))", [17, _, _, _, _]),
    ],
)
def test_an_expression_has_these_points(expression, expected):
    [result] = results(expression)

    assert (result["Label"], five_minutes(result)) == ("e", expected)


def test_an_expression_builds_on_another_in_its_own_period():
    [result] = results("twice + 1", {"Id": "twice", "Expression": "a * 2"}, Period=180)

    assert five_minutes(result) == [7, _, _, 17, _]


@pytest.mark.parametrize(
    "text, labels",
    [
        ('{"AWS/DynamoDB","TableName"} MetricName="Reads"', ["Music", "Orders"]),
        ("{AWS/DynamoDB, TableName} mus", ["Music Reads", "Music Writes"]),
        ('MetricName="Reads" AND "TableName"=("Music" OR "Nobody")', ["ByYear Music", "Music"]),
        ('GlobalSecondaryIndexName=year "Music"', ["ByYear Music"]),
        ('TableName="music"', []),
        ("{AWS/EC2,TableName}", []),
    ],
)
def test_a_search_finds_these_metrics(text, labels):
    assert [each["Label"] for each in results(f"SEARCH('{text}', 'Sum')")] == labels


def test_each_line_of_an_array_has_a_label_of_its_own():
    search = "SEARCH('{AWS/DynamoDB,TableName} Reads', 'Sum') / 60"

    def labels(label):
        return [each["Label"] for each in results(search, Label=label)]

    assert labels("per second") == ["per second Music", "per second Orders"]
    assert labels("${PROP('Stat')}/${PROP('Dim.TableName')}") == ["Sum/Music", "Sum/Orders"]


@pytest.mark.parametrize(
    "expression, said",
    [
        ("a +", "it ends too soon"),
        ("SUM(a", "it ends too soon"),
        ("a b", "'b' is not expected here"),
        ("a + 1e999", "'1e999' is not expected here"),
        ("a + 'b", "''' is not expected here"),
        ("c", "ID 'c' not found"),
        ("e + 1", "it depends on itself"),
        ("SUM(a)", "a time series is needed here; TIME_SERIES makes one of a number"),
        ("METRICS() + METRICS()", "Unsupported operand type(s) for +"),
        ("FILL(a)", "Unsupported operand type(s) for FILL"),
        ("METRICS(a)", "Unsupported operand type(s) for METRICS"),
        ("ANOMALY_DETECTION_BAND(a)", "Stator does not have the function ANOMALY_DETECTION_BAND"),
        ("SELECT AVG(x) FROM y", "Stator does not answer queries of Metrics Insights; use SEARCH"),
        ("SEARCH('a NOT b', 'Sum')", "Stator's SEARCH does not understand: NOT b"),
        ("SEARCH('" + "a " * 31 + "', 'Sum')", "a SEARCH has at most 30 terms"),
        ("(" * 1_000 + "a" + ")" * 1_000, "it is nested more than 32 deep"),
        ("-" * 2_000 + "a", "it is nested more than 32 deep"),
    ],
    ids=lambda each: each[:30],
)
def test_an_expression_is_refused(expression, said):
    assert refusal(results, expression) == f"ValidationException: Error in expression 'e': {said}"


@pytest.mark.parametrize("order", [1, -1])
def test_long_sums_are_computed_and_long_chains_refused(order):
    chain = [{"Id": f"c{number}", "Expression": f"c{number + 1}"} for number in range(490)]
    chain.append({"Id": "c490", "Expression": "a"})

    assert five_minutes(results("+".join("a" * 1_000))[0])[0] == 1_000
    assert "more than 32 expressions" in refusal(results, "c0", *chain[::order])


ATOMS = st.sampled_from(["a", "b", "0", "2", "1e308", "METRICS()", "[]", "REPEAT", "LINEAR", "'x'"])
SIGNS = sorted(name for name in metric_math.NAMES if not name.isidentifier() and name != "[]")
FUNCTIONS = sorted(name for name in metric_math.NAMES if name.isupper())
EXPRESSIONS = st.recursive(
    ATOMS,
    lambda inner: (
        st.builds("({} {} {})".format, inner, st.sampled_from(SIGNS), inner)
        | st.builds(
            "{}({})".format, st.sampled_from(FUNCTIONS), st.lists(inner, max_size=3).map(",".join)
        )
    ),
    max_leaves=6,
)


@given(EXPRESSIONS | st.text("ab1.e()[],'+-^ SUM", min_size=1))
def test_any_expression_gives_numbers_in_order_or_is_refused(expression):
    with suppress(ValidationException):
        for result in orjson.loads(orjson.dumps(results(expression))):
            assert all(type(each) is float for each in result["Values"])
            assert result["Timestamps"] == sorted(set(result["Timestamps"]), reverse=True)
