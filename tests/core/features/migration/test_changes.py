"""What a page of records comes to."""

from __future__ import annotations

from stator_core.features.migration import changes


def record(event, number, **images):
    return {"eventName": event, "dynamodb": {"Keys": {"id": {"N": number}}, **images}}


def test_each_key_gets_its_last_change_however_its_number_is_spelled():
    old, new = ({"id": {"N": "1"}, "v": {"S": each}} for each in ("old", "new"))
    page = [
        record("INSERT", "1.0", NewImage=old),
        record("INSERT", "2", NewImage=old),
        record("REMOVE", "3"),
        record("MODIFY", "1", NewImage=new),
        record("REMOVE", "2", OldImage=old),
        record("INSERT", "3"),
    ]
    one, two, three = ((("id", "N", each),) for each in "123")

    assert changes.last_changes(page, ["id"]) == ({one: new, two: None}, [three])
    assert changes.write_request(two, None) == {"DeleteRequest": {"Key": {"id": {"N": "2"}}}}


def test_deletes_by_time_to_live_are_no_writes_of_clients():
    expired = record("REMOVE", "1") | {"userIdentity": {"Type": "Service"}}

    assert not changes.is_by_client(expired, None, 0)
    assert changes.is_by_client(record("REMOVE", "1"), "until", 0)


def test_in_a_replica_the_old_image_tells_a_delete_by_time_to_live():
    old = {"until": {"N": "100"}}

    assert not changes.is_by_client(record("REMOVE", "1", OldImage=old), "until", 101)
    assert changes.is_by_client(record("REMOVE", "1", OldImage=old), "until", 99)
    assert changes.is_by_client(record("MODIFY", "1", OldImage=old), "until", 101)
