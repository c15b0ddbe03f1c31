"""What clients ask. A request that gets a 400 must have changed nothing in Kubernetes."""

import contextlib

from simulation.operated.gitops import settings
from simulation.operated.gitops.cluster import TABLE
from simulation.operated.judge import require
from simulation.product.client import Failed, Refused
from stator_operator.kubernetes.kinds import is_ending

CHANGED = "a refused request has changed an object"


async def write(run, copy, count):
    """Call it right after a look. A write that fails is not owed to anybody."""
    items = {f"item{next(run.numbers)}" for _ in range(count)}
    puts = [{"PutRequest": {"Item": {"id": {"S": each}}}} for each in sorted(items)]
    partners = [it for it in run.ledger.partners_of(copy) if it.is_strong or not it.may_leave]
    with contextlib.suppress(Failed):
        body = {"RequestItems": {TABLE: puts}}
        answer = await run.client.once(copy.cluster.pool, "BatchWriteItem", body)
        if not answer.get("UnprocessedItems"):
            run.ledger.note_write(copy, items, partners)


async def write_everywhere(run, count=1):
    """Clients keep away from an empty table that is no replica, since it could not join then."""
    await run.ledger.look()
    for copy in run.ledger.copies():
        if copy.items or run.ledger.partners_of(copy):
            await write(run, copy, count)


async def change(run, copy, setting, is_on):
    """Return whether the request has succeeded."""
    cluster, ledger = copy.cluster, run.ledger
    operation, members = settings.request(setting, is_on, copy.arn)
    had, wish = _in_object(cluster, setting), ledger.note_wish(cluster, setting, is_on)
    try:
        await _ask(run, cluster, operation, members)
    except Refused:
        ledger.wishes.remove(wish)
        if not ledger.wishes_for(cluster, setting, is_on):
            is_changed = had != is_on == _in_object(cluster, setting)
            require(not (is_changed or wish.changed), CHANGED, f"the {setting} of {copy}")
        return False
    except Failed:
        return False
    finally:
        await ledger.look()
    return True


async def delete_table(run, copy):
    """Return whether the request has succeeded."""
    cluster, had_word = copy.cluster, copy.may_go
    before, commits = cluster.found("Table"), cluster.syncs
    copy.may_go = True
    try:
        await _ask(run, cluster, "DeleteTable", {})
    except Refused:
        if cluster.syncs == commits:
            copy.may_go, after = had_word, cluster.found("Table")
            if before and not is_ending(before):
                require(after and not is_ending(after), CHANGED, f"the Table of {copy} is deleted")
        return False
    except Failed:
        return False
    return True


async def _ask(run, cluster, operation, members):
    try:
        await cluster.ask(operation, **members)
    except Failed as error:
        run.note(f"a client's {operation} {members} fails: {error}")
        raise
    run.note(f"a client's {operation} {members} succeeds in {cluster}")


def _in_object(cluster, setting):
    table = cluster.found("Table")
    return table and settings.of_spec(table["spec"])[setting]
