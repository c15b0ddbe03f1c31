"""What policies judge of a mapping's function. `test_api.py` has the rest, with a server."""

import asyncio

import pytest

from stator_core.errors import ServiceUnavailable
from stator_core.features.access.authorization.lookups import Away, completed
from stator_core.features.access.authorization.required import (
    FUNCTION_TARGET,
    TRIGGER_STREAM,
    TRIGGER_TABLE,
    TableLookup,
)
from stator_core.features.access.authorization.triggers import READERS
from stator_core.model.tables.table import ResourcePolicy
from stator_node.features.triggers.targets.binding import target_of
from support.triggers.queueing import KEYS
from support.triggers.triggering import in_one_process

ACCOUNT, REGION = "111122223333", "us-east-1"
BOUND = {
    f"sqs+http://host/{ACCOUNT}/q": ("sqs:SendMessage", f"arn:aws:sqs:{REGION}:{ACCOUNT}:q"),
    f"sns+http://host/{ACCOUNT}/t": ("sns:Publish", f"arn:aws:sns:{REGION}:{ACCOUNT}:t"),
    "s3://lake/music?seconds=1": ("s3:PutObject", "arn:aws:s3:::lake/music/*"),
    "opensearch+http://host/music": None,
}


def sending(music, verb, find=None, **body):
    """The actions and resources of which a Deny refuses the request, for its function's target."""
    tables, find = music.process.catalog.tables, find or music.role.finders[FUNCTION_TARGET]
    read = READERS[f"lambda:{verb}EventSourceMapping"]
    needs = read(body, TableLookup(tables.get, tables.keys, ACCOUNT, REGION, REGION))
    (need,) = [it for it in needs if it.lookup and it.lookup.kind == FUNCTION_TARGET]
    found = find(need.lookup.name)
    found = found if isinstance(found, Away | None) else list(found)
    needs = list(completed([need], {need.lookup: found}, ACCOUNT))
    assert all(each.is_implied for each in needs)
    return [(each.action, each.resource) for each in needs]


@in_one_process
async def test_a_deny_of_sending_to_a_functions_target_counts_for_its_mappings(music):
    made, bound = await music.map(), music.kept.functions.of_flags
    source = {"EventSourceArn": made["EventSourceArn"], "StartingPosition": "LATEST"}
    assert sending(music, "Create", FunctionName="f", **source) == []

    for url, need in BOUND.items():
        bound["g"], needs = target_of(url, KEYS), [need] if need else []
        assert sending(music, "Create", FunctionName="g:live", **source) == needs
        assert sending(music, "Update", UUID=made["UUID"], FunctionName="g") == needs
        bound["f"] = bound["g"]
        assert sending(music, "Update", UUID=made["UUID"], Enabled=True) == needs

    assert sending(music, "Update", lambda _: None, UUID=made["UUID"]) == []  # nobody can be asked
    with pytest.raises(ServiceUnavailable):
        sending(music, "Update", lambda _: Away("no answer"), UUID=made["UUID"])


@in_one_process
async def test_a_deleted_tables_policies_and_tags_guard_its_triggers_after_its_stream_too(music):
    uuid, catalog = (await music.map())["UUID"], music.process.catalog
    table = catalog.tables["Music"]
    policies = (
        ResourcePolicy("stream's", "1", table.latest_stream_label),
        ResourcePolicy("own", "1"),
    )
    catalog.save(table.changed(policies=policies, tags=(("team", "a"),)))
    catalog.save_deleted(catalog.tables["Music"].changed(status="DELETED"))

    for _ in range(2):
        found = [
            it[1:3]
            for kind in (TRIGGER_TABLE, TRIGGER_STREAM)
            for it in music.role.finders[kind](uuid)
        ]
        assert found == [((("team", "a"),), "own"), ((), "stream's")]
        await asyncio.sleep(2)
        catalog.forget_deleted(table)
