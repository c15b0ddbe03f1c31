"""The name, policies and notes of an undeleted table."""

import pytest

from stator_core.errors import DynamoDBError, ResourceNotFoundException, ValidationException
from stator_core.features.deleted_tables.undeletion import check_name, notes, undeleted
from stator_core.model.tables.table import ResourcePolicy, TableTrigger, TimeToLive
from stator_core.requests.tables import resource_policies
from support.access.access_policies import deny, document
from support.access.kept_tables import LABEL, STREAMED, kept
from support.table_bodies import NOW


def guard(arn, label=None, **more):
    return ResourcePolicy(document(deny(resource=arn, Principal="*", **more)), "1", label)


OF_STREAM = guard(f"{STREAMED.arn}/stream/{LABEL}", LABEL)


@pytest.mark.parametrize(
    "name, holder, choices",
    [
        ("Music", STREAMED, "--as NAME.*or delete that table"),
        ("Music", STREAMED.changed(status="DELETING"), "Try again.*--as NAME"),
        ("Other.dead-letters", None, "reserved"),
        ("stator-rehearsal-1", None, "reserved"),
    ],
)
def test_a_name_that_is_not_free_is_refused_with_the_choices(name, holder, choices):
    with pytest.raises(DynamoDBError, match=choices):
        check_name(kept(), name, holder, NOW)


def test_a_strong_table_s_copy_never_gets_its_name():
    copy = kept(barred_name="Ledger")
    check_name(copy, "Back", None, NOW)

    for table in (copy, undeleted(copy, "Back", "new", NOW)):
        with pytest.raises(ValidationException, match="outdated copy"):
            check_name(table, "Ledger", None, NOW)


@pytest.mark.parametrize("name", ["Music", "Back"])
def test_the_policies_name_the_new_table_and_stream_and_the_old_one_cannot_be_lifted(name):
    table = undeleted(kept(policies=(OF_STREAM, guard(STREAMED.arn))), name, "new", NOW)

    label = table.latest_stream_label
    assert f'"{table.arn}"' in table.policy_text(None)
    assert f'"{table.arn}/stream/{label}"' in table.policy_text(label)
    assert table.policy_of(LABEL) == OF_STREAM
    with pytest.raises(DynamoDBError, match="being created"):
        resource_policies.parse_delete({"ResourceArn": table.arn}).delete(table, 0)
    with pytest.raises(ResourceNotFoundException):
        resource_policies.parse_delete({"ResourceArn": f"{table.arn}/stream/{LABEL}"}).delete(
            table, 0
        )


def test_a_policy_that_cannot_be_moved_leaves_the_own_name():
    table = kept(policies=(guard(STREAMED.arn.replace("Music", "${aws:username}")),))
    with pytest.raises(ValidationException, match="under its own name"):
        undeleted(table, "Back", "new", NOW)
    assert undeleted(table, "Music", "new", NOW).policies == table.policies


def test_a_stream_stays_off_when_there_is_no_room_for_its_policy():
    table = STREAMED.changed(policies=(guard("*", LABEL, Sid="a" * 20_000),))
    for number in range(4):
        table = undeleted(last := kept(table), "Music", str(number), NOW)
    assert (table.stream, len(table.policies)) == (None, 4)
    assert "stream stays off" in "".join(notes(last, table))


def test_the_notes_name_only_what_was_on():
    def said(table):
        return " ".join(notes(table, undeleted(table, "Music", "new", NOW)))

    busy = kept(
        time_to_live=TimeToLive("expires", "ENABLED", NOW),
        triggers=(TableTrigger("its-uuid", LABEL, 0),),
    )
    assert all(each in said(busy) for each in ("attribute expires", "its-uuid", "new stream"))
    assert "stay" not in said(kept(undeleted(busy, "Music", "new", NOW)))
    assert said(kept(stream=None, time_to_live=TimeToLive("expires", "DISABLED", NOW))) == ""
