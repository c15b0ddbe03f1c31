"""The clauses about what a Query or a Scan of an index shows while clients write."""

from math import inf

from simulation.product.items import attributes_of
from simulation.product.judge.history import could_show
from simulation.product.ledger import Sighting
from simulation.promise import PromiseBroken

LAG_SECONDS = 5.0  # by which a global index may be behind without a fault
CALM_SECONDS = 15.0  # after a fault, until it has caught up


def keys_of(index):
    return [each["AttributeName"] for each in index["KeySchema"]]


def fed_until(run, moment):
    """Return a time whose writes every ACTIVE global index must have at this moment."""
    return moment - LAG_SECONDS if run.is_calm_since(moment - CALM_SECONDS) else -inf


def saw_entries(copy, index, found, since, wanted=None, *, is_one_moment=False):
    """Judge all entries of an index, or those of the partition key `wanted`, as they were read.

    Unless that was at one moment, an item whose keys have changed may show twice or not at all.
    """
    run, table, keys = copy.region.run, copy.table, keys_of(index)
    if run.faults and since < 0 and any(it.became and it.became.table is table for it in run.kept):
        return  # It may lag behind the undeletion, where this table's ledger begins.
    seen = Sighting("an index", copy, {}, since, run.now)
    left = {}
    for each in found:
        left.setdefault(str([each[it] for it in table.schema.key_types]), []).append(each)
    for name in table.keys:
        key, writes = table.schema.key(name), table.writes[name]
        possible = {
            value: _place(key | {"name": {"S": name}} | attributes_of(body), keys, wanted)
            for value, body in [(it.value, it.body) for it in writes if it.body]
            if could_show(seen, value, writes, run.faults)
        }
        if could_show(seen, "", writes, run.faults):
            possible[""] = None
        entries = left.pop(str([*key.values()]), ())
        shown = [(it.get("value", {}).get("S"), _place(it, keys)) for it in entries]
        if wrong := fault_of_entries(shown, possible, is_one_moment=is_one_moment):
            raise PromiseBroken(
                f"an index differs from its table, for it {wrong}: {name} in {index['IndexName']} "
                f"of {copy} is {shown} between {since:.3f} and {run.now:.3f}, after {writes}"
            )
    if left:
        raise PromiseBroken(f"an index has items that nobody wrote: {copy}: {left!s:.400}")


def _place(item, keys, wanted=None):
    """Return the item's keys in the index, or None if it has no entry among those wanted."""
    is_there = item.keys() >= set(keys) and wanted in (None, item[keys[0]])
    return str([item[each] for each in keys]) if is_there else None


def fault_of_entries(shown, possible, *, is_one_moment):
    """Say what is wrong with one item's entries. Each is a value, if projected, and a place.

    `possible` has the place of each value that the item may have had.
    """
    places = set(possible.values())
    if any(possible.get(value) != at if value else at not in places for value, at in shown):
        return "has a wrong entry"
    if len(shown) > (1 if is_one_moment else len({at for _, at in shown})):
        return "has an item twice"
    may_have_moved = len(places) > 1 and not is_one_moment
    return "" if shown or None in places or may_have_moved else "lacks an item"
