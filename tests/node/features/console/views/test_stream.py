"""A stream's records, round by round."""

import html
import re

from support.blackbox import wait_until_active
from support.console.console_items import named, put
from support.console.console_tables import HOSTILE, described, page_of

DIGITS = "1234567890" * 3 + "12345678"


def test_records_come_once_with_what_has_changed(visitor, client, create_table):
    here = f"/tables/{(name := create_table())}/stream"
    assert "The stream is off" in page_of(visitor, here).text
    assert visitor.post(here, view="NEW_AND_OLD_IMAGES").location == here
    wait_until_active(client, name)
    arn, key = described(client, name)["LatestStreamArn"], {"pk": {"S": "<img src=x>"}}
    client.put_item(TableName=name, Item=key | {HOSTILE: {"N": "1"}})

    def after(shown):
        place = html.unescape(re.search(r'id="place" value="([^"]*)"', shown.html)[1])
        return visitor.post(f"{here}/records", place=place)

    first = visitor.post(f"{here}/records", arn=arn)
    client.put_item(TableName=name, Item=key | {HOSTILE: {"N": DIGITS}})
    while "MODIFY" not in (second := after(first)).text:
        assert second.status == 200

    assert "INSERT" not in first.text + second.text
    assert f"{HOSTILE} changed 1 {DIGITS}" in second.text
    assert "<img" not in second.html
    assert "MODIFY" not in after(second).text
    assert "INSERT" in visitor.post(f"{here}/records", arn=arn, **{"from": "oldest"}).text
    assert visitor.post(f"{here}/off").status == 400
    assert visitor.post(f"{here}/off", confirm=name).location == here


def test_records_that_the_page_has_no_room_for_are_counted(
    visitor, client, create_table, connection
):
    name = create_table(StreamSpecification={"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"})
    put(connection, name, *named(225))
    asked = {"arn": described(client, name)["LatestStreamArn"], "from": "oldest"}

    shown = visitor.post(f"/tables/{name}/stream/records", **asked)

    assert "225 records came at once. The last 200 follow." in shown.text


def test_a_place_that_is_none_is_refused(visitor):
    for place in ("{", "[]", '{"open": {"a": 1}}', '{"open": [], "arn": 1}'):
        assert "cannot be read" in visitor.post("/tables/any/stream/records", place=place).text
