"""Moves the specs of Table objects into their holders' records.

Up to 0.5.0 the control store had:

    wanted/TABLE   a spec, in the log format: {"uid", "generation", "body", "deleting"}
    holder/TABLE   its holder, which 0.4.0 and earlier neither wrote nor kept up to date
    asked/ID       a client's CreateTable, with the settings that older CRDs dropped from its object

Not every such spec is what its object says:

- A withheld part has the table's value. Of the object's own value only "no protection" is known.
  That suffices, because any other loss stays withheld even if its part seems to be edited.
- A spec of generation 0 was paused, as it may be outdated. It is dropped and its holder stays, so
  nothing happens to the table until the operator sends a spec, which is judged as a whole.
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterator, Sequence
from typing import Final

import orjson

from stator_core.features.operator_api.specs import losses
from stator_core.features.operator_api.specs.holder import Holder
from stator_core.features.operator_api.specs.parts import parts_of
from stator_core.json_types import Members
from stator_core.model.formats import item_format, log_format
from stator_core.records import to_json
from stator_node.interfaces import ItemStore, Operation

_PAUSED: Final = 0
_DROPPED_BY_CRDS: Final = ("ResourcePolicy", "SSESpecification", "TableClass", "OnDemandThroughput")


def changes(store: ItemStore) -> Iterator[Sequence[Operation]]:
    specs = _read(store, b"wanted", log_format.without_checksum)
    holders = _read(store, b"holder", item_format.payload_of)
    requests = _read(store, b"asked", item_format.payload_of)
    asked = {stored["record"]["uid"]: stored["record"]["body"] for stored in requests.values()}
    for name, spec in specs.items():
        holder = holders[name]["record"] if name in holders else None
        if holder is None or holder["uid"] not in ("", spec["uid"]):
            holder = to_json(Holder(uid=spec["uid"]))
        if spec["body"] is not None and (request := asked.get(spec["uid"])):
            dropped = {member: request[member] for member in _DROPPED_BY_CRDS if member in request}
            spec["body"] = dropped | spec["body"]
        converted = holder | {"spec": _converted(spec, holder["withheld"])}
        key, record = b"holder/" + name, {"version": 1, "record": converted}
        stored = item_format.encode_record(key, orjson.dumps(record))
        yield [("meta", key, stored), ("meta", b"wanted/" + name, None)]
    for name in sorted(holders.keys() - specs.keys()):
        holder = holders[name]["record"]
        if holder["uid"] and not holder["deleted_at"] and "spec" not in holder:
            yield [("meta", b"holder/" + name, None)]  # 0.4.0 has deleted its spec.
    for name in requests:
        yield [("meta", b"asked/" + name, None)]


def _converted(spec: Members, withheld: Sequence[str]) -> Members | None:
    if spec["generation"] == _PAUSED and not spec["deleting"]:
        return None
    body = spec["body"] or {}
    if losses.PROTECTION in withheld:
        body.pop("DeletionProtectionEnabled", None)
    # Its table was brought to the whole spec. What that omits is no edit, and deletes nothing.
    edits = parts_of(body).keys() - set(map(losses.part_of, withheld))
    return spec | {"edits": dict.fromkeys(sorted(edits), 0)}


def _read(
    store: ItemStore, kind: bytes, payload_of: Callable[[bytes, bytes], bytes]
) -> dict[bytes, Members]:
    found = {}
    for key, stored in store.cursor("meta", kind + b"/", kind + b"0"):
        with contextlib.suppress(item_format.Damaged, log_format.LogDamaged):
            found[key.removeprefix(kind + b"/")] = orjson.loads(payload_of(key, stored))
    return found
