"""Keys as text that a terminal only prints, and tables of keys and costs."""

from __future__ import annotations

import json

from hypothesis import given
from hypothesis import strategies as st

from stator_node.cli.usage.listing import callers_listing, cost_listing, hot_listing, key_text


@given(st.text(), st.text(max_size=80))
def test_any_key_is_printable_and_can_be_read_back(name, text):
    assert key_text({name: {"S": text}}).isprintable()
    assert json.loads(key_text({"k": {"S": text}}).removeprefix("k=")) == text


def test_controls_are_escaped_letters_are_kept_and_long_keys_are_cut():
    key = {"a b": {"S": "\x1b[2J\u202e\x7f\nGrüße"}, "n": {"N": "-1.5"}, "b": {"B": "A" * 84}}

    assert key_text(key) == (f'"a b"="\\u001b[2J\\u202e\\u007f\\nGrüße" n=-1.5 b={"A" * 80}…')


def test_a_ranking_says_its_error_and_what_is_left_out():
    ranking = {"Kind": "throttled", "Grain": "item", "Total": 2_000, "Error": 12.5}
    keys, error = [{"Key": {"pk": {"N": "7"}}, "Count": 1_500}], "each may have had 12.5 more"
    insights = [
        {"TableName": "Art", "IndexName": "by", "Rankings": [ranking | {"Keys": keys}]},
        {"TableName": "Music", "Rankings": []},
    ]

    assert hot_listing({"Minutes": 5, "Insights": insights, "LeftOut": 2}).splitlines() == [
        f"Art/by: most throttled keys, of 2,000 events in the last 5 min; {error}",
        "EVENTS  SHARE  KEY",
        "1,500   75.0%  pk=7",
        "",
        "Music: no key was counted in the last 5 min.",
        "",
        "2 more are left out: name a table, or ask for fewer keys.",
    ]
    assert "update-contributor-insights" in hot_listing(
        {"Minutes": 5, "Insights": [], "LeftOut": 0}
    )


def test_costs_are_added_up_where_all_tables_have_them():
    rates = {"Read": {"Mean": 1.5}, "Write": {"Mean": 0}}
    table = {"MeasuredSeconds": 5_400, "BilledBytes": 2**29, "UnitsPerSecond": [rates, rates]}
    dollars = {"OnDemand": 1_000, "ForPeak": 2, "AutoScaled": 3}
    tables = [
        table | {"TableName": "Art", "DollarsPerMonth": dollars | {"AsProvisioned": 9}},
        table | {"TableName": "Music", "DollarsPerMonth": dollars},
    ]

    _, art, music, both, _, prices = cost_listing({"Region": "here", "Tables": tables}).splitlines()

    assert " ".join(art.split()) == "Art 1.5h 3.00 0.00 0.50 1,000.00 9.00 2.00 3.00"
    assert music.split()[6] == "-"
    assert both.split() == ["(all)", "2,000.00", "-", "4.00", "6.00"]
    assert "prices of here" in prices


def test_callers_names_stay_text_and_what_is_missing_is_said():
    counts = {"Operation": "Scan", "RequestsPerSecond": 20, "Requests": 1_200, "Throttled": 0}
    counts |= {"UnitsPerSecond": 5, "OtherErrors": 0, "ErrorCounts": {}}
    callers = [
        counts
        | {
            "Principal": "arn:aws:sts::1:assumed-role/r/s",
            "TableName": "Art",
            "IndexName": "by",
            "Denied": 7,
        },
        counts | {"Principal": "\x1b[2J\n", "Denied": 0},
        counts | {"Denied": 1_200, "Address": "::1", "ErrorCounts": {"Expired": 1_200}},
    ]
    gateways = {"AnsweredGatewayCount": 2, "UnansweredGateways": ["gateway-c"]}

    text = callers_listing({"Seconds": 60, "Callers": callers, "Error": 3, **gateways})

    assert [line.split() for line in text.splitlines()[1:4]] == [
        ["assumed-role/r/s", "Art/index/by", "Scan", "5.00", "20.00", "1,200", "7", "0", "0", "-"],
        ["\\x1b[2J\\n", "-", "Scan", "5.00", "20.00", "1,200", "0", "0", "0", "-"],
        [
            "(unauthenticated)",
            "::1",
            "-",
            "Scan",
            "5.00",
            "20.00",
            "1,200",
            "1,200",
            "0",
            "0",
            "Expired",
        ],
    ]
    assert "  stator access explain --role=r/s Scan --resource=Art/index/by\n" in text
    assert "may be 3 too low" in text and "1 of 3 gateways did not answer" in text
    assert text.endswith("\n  gateway-c\n")
