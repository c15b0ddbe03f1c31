"""Hot keys and alarms. `test_table_walks.py` waits for the charts' points."""

from support.blackbox import wait_for
from support.console.console_tables import HOSTILE, page_of
from support.table_bodies import keys


def test_hot_keys_are_text(visitor, client, create_table):
    here = f"/tables/{(name := create_table())}/metrics"
    assert "They are off" in page_of(visitor, here, range="unknown").text
    assert visitor.post(f"{here}/hot-keys", range="2w").location == f"{here}?range=2w"

    def look():
        client.put_item(TableName=name, Item={"pk": {"S": "<img src=x>"}})
        return 'pk = "<img src=x>"' in page_of(visitor, here, range="2w").text or None

    wait_for(look, "the hot key")


def test_an_index_has_its_own_charts_and_alarms(visitor, create_table):
    index = {"IndexName": "far", "KeySchema": keys("pk"), "Projection": {"ProjectionType": "ALL"}}
    here = f"/tables/{create_table(GlobalSecondaryIndexes=[index])}/metrics"
    form = {"name": "far", "metric": "ReadThrottleEvents", "minutes": 1, "threshold": 0}

    shown = page_of(visitor, visitor.post(f"{here}/alarms", **form, index="far").location).text

    assert "Sum ReadThrottleEvents of far > 0" in shown
    assert "Read units" in shown
    assert "Refused writes" not in shown
    visitor.post(f"{here}/alarms/delete", alarm="far")


def test_an_alarm_is_shown_with_its_table_and_replaces_no_other(visitor, create_table):
    here, other = (f"/tables/{create_table()}/metrics" for _ in range(2))
    form = {"name": HOSTILE, "metric": "SuccessfulRequestLatency/Query", "minutes": 3}

    assert "must be a number" in visitor.post(f"{here}/alarms", **form, threshold="nan").text
    assert visitor.post(f"{here}/alarms", **form, threshold=2.5).location == here

    assert "p99 SuccessfulRequestLatency of Query > 2.5 for 3 min" in page_of(visitor, here).text
    assert "no alarm of yours" in page_of(visitor, other).text
    assert "already" in visitor.post(f"{other}/alarms", **form, threshold=1).text
    assert visitor.post(f"{here}/alarms/delete", alarm=HOSTILE).location == here
    assert "no alarm of yours" in page_of(visitor, here).text
