"""Makes requests of the bulk API of OpenSearch and Elasticsearch, and reads their answers.

The promise: the index ends with the last state of each item, and a repeat, a late request or a
redrive never brings back an older or a deleted one. A state that it refuses is a dead letter,
and it then has the last state that it takes.

Each action has a timestamp as its external version, so the index answers an older one with 409, and
that counts as done. Timestamps fit into its 63 bits until the year 6429. A change has its place in
this Region's feed, whichever Region or expiry caused it. An existing item has the place at which it
was read. Its own timestamp would not do: that of a restored item is older than what the index may
have, and that of another Region's write may be ahead of later changes here.

The index forgets the version of a delete after `index.gc_deletes`, and when it restarts. So nothing
that may come much later relies on that version:

- A repeat begins at the stored cursor. `deliverer.py` stores the cursor before it sends a delete,
  so an earlier put is repeated only in the delete's own batch, and `Bulk` leaves it out.
- A redrive reads the item, and drops a dead letter that is not `is_current`.
- A request leaves only under the leader's lease, and waits for a shard only within its timeout.

What would break it: a request that a frozen process or a proxy holds for longer than `gc_deletes`,
or over a restart of the index; a cursor that is put back, as a change of ParallelizationFactor does
for the faster groups; and others who write to the index.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Collection, Iterator, Sequence
from typing import Final, NamedTuple

import orjson

from stator_core.features.triggers import outcomes, search_errors
from stator_core.features.triggers.outcomes import Outcome
from stator_core.features.triggers.records import Record
from stator_core.features.triggers.search_documents import document_of, id_of
from stator_core.features.triggers.trigger import NEEDS_NEW_IMAGES
from stator_core.json_types import Json
from stator_core.model.feeds.stream import NEW_IMAGES, SEQUENCE_NUMBER_BASE

# A refusal may quote a value twice. With these limits, a request's answer is still read whole.
REQUEST_ACTIONS_MAX: Final = 1000
REQUEST_BYTES_MAX: Final = 1 << 20
NUMBERS: Final = {
    f"{kind}_as_double": {"match_mapping_type": kind, "mapping": {"type": "double"}}
    for kind in ("long", "double")
}
# Else the first number of an attribute decides whether later ones keep their fractions, and a first
# string that looks like a date has later ones refused.
MAPPINGS: Final = {
    "date_detection": False,
    "dynamic_templates": [{name: each} for name, each in NUMBERS.items()],
}
SETTINGS: Final = {"index.gc_deletes": "10m"}  # The index keeps each delete in memory so long.
LACKS_TEMPLATE: Final = (
    "The index has no dynamic template for `long`, so it would search 1.5 as 1. Give it one that "
    "maps to `double`, set its `dynamic` to false or strict, or name an index that is absent"
)
_REMEDY: Final = "Delete the mapping, and map the table again with EXISTING_ITEMS"
IS_LOST: Final = f"The index is absent, and this mapping sends no record twice. {_REMEDY}"
# The bulk API makes an index that was deleted between two checks, and gives it no template.
MAY_BE_LOST: Final = (
    f"{LACKS_TEMPLATE}. If it was deleted meanwhile, it lacks items too, so delete it again. "
    f"{_REMEDY}"
)
_ONE_INDEX: Final = "Updates and deletes reach only one index, so the others would keep old items"


class Action(NamedTuple):
    """One action of a bulk request.

    `place` is that of its record in the batch. It also stands for the same item's records at the
    places `earlier`.
    """

    place: int
    lines: bytes
    earlier: tuple[int, ...] = ()


class Bulk(outcomes.Requests):
    """One call: the requests for a batch, and what has come of them.

    The last record of each item is sent, and when the index has taken it the others are done. If
    it is refused they are sent too, all at once, and their versions decide. What comes before an
    item's last delete is never sent, and counts as done.

    `names` are those of the index when it was last checked. An action that reaches another index is
    not done, so a rollover between two checks loses no change.
    """

    def __init__(self, records: Sequence[Record], names: Collection[str] = ()) -> None:
        super().__init__(len(records))
        self._names = names
        self._key_names: Collection[str] = ()
        self._records = records
        self._resent: list[int] = []  # the places of those whose later record was refused
        last: dict[str, Json] = {}
        places: dict[str, list[int]] = defaultdict(list)
        for place, record in enumerate(records):
            change = _change_of(record)
            if change["StreamViewType"] not in NEW_IMAGES:
                self.note_failure(outcomes.failed(NEEDS_NEW_IMAGES, is_away=True))
                break
            self._key_names = change["Keys"]
            last[name := id_of(change["Keys"])] = change
            if "NewImage" not in change:
                self._left.difference_update(places.pop(name, ()))
            places[name].append(place)
        actions = [
            Action(places[name][-1], _lines(name, change), tuple(places[name][:-1]))
            for name, change in last.items()
        ]
        self._requests = deque(_cut(actions))

    def requests(self) -> Iterator[Sequence[Action]]:
        """Yield requests until one fails. Note the result of each before taking the next."""
        while self._requests and self._failure is None:
            yield self._requests.popleft()
            if not self._requests:
                self._requests.extend(_cut([*map(self._action, self._resent)]))
                self._resent.clear()

    def note_answer(self, actions: Sequence[Action], status: int, body: bytes) -> None:
        items = outcomes.members_of(body).get("items")
        if status == 413 and len(actions) > 1:
            half = len(actions) // 2
            self._requests.extendleft((actions[half:], actions[:half]))
        elif status == 413:
            self._refuse(actions[0], "The index answers 413: the document is too large for it")
        elif status != 200:
            self.note_failure(failure_of(status, body))
        elif not isinstance(items, list) or len(items) != len(actions):
            self.note_failure(outcomes.failed("The answer is not that of a bulk API", is_away=True))
        else:
            for action, item in zip(actions, items, strict=True):
                self._note_result(action, next(iter(item.values()), {}))

    def _action(self, place: int) -> Action:
        change = _change_of(self._records[place])
        return Action(place, _lines(id_of(change["Keys"]), change))

    def _note_result(self, action: Action, result: Json) -> None:
        """Note one action's result. Deleting an absent document gives status 404, but no error."""
        error, index = result.get("error"), result.get("_index")
        if self._names and index and index not in self._names:
            self.note_failure(_went_elsewhere(index))
        elif error is None or search_errors.type_of(error) == "version_conflict_engine_exception":
            self._note_taken(action)
        elif search_errors.is_caused_by_document(result["status"], error, self._key_names):
            self._refuse(action, search_errors.refusal_of(error))
        else:
            self.note_failure(search_errors.failure_of(result["status"], error))

    def _note_taken(self, action: Action) -> None:
        self._left.remove(action.place)
        self._left.difference_update(action.earlier)

    def _refuse(self, action: Action, reason: str) -> None:
        self._note_refusal(action.place, reason)
        self._resent += action.earlier


def failure_of(status: int, body: bytes) -> Outcome:
    """Return the outcome of a request that failed as a whole."""
    return search_errors.failure_of(status, outcomes.members_of(body).get("error"))


def mappings_by_index(body: bytes) -> dict[str, Json]:
    """Read the answer to GET _mapping. It is empty if the answer is something else."""
    indexes = outcomes.members_of(body).items()
    return {
        name: it["mappings"] for name, it in indexes if isinstance(it, dict) and "mappings" in it
    }


def fault_of_mappings(body: bytes, *, was_fed: bool = False) -> Outcome | None:
    """Return what is wrong with the index by the answer to GET _mapping, or None."""
    if not (indexes := mappings_by_index(body)):
        return outcomes.failed("The answer is not that of a search index", is_away=True)
    if len(indexes) > 1:
        names = ", ".join(sorted(indexes))
        problem = (
            f"The target is an alias over {len(indexes)} indexes. {_ONE_INDEX}. Stop its rollover, "
            f"and point it only at the index that has all items. It covers {names}"
        )
        return outcomes.failed(problem, is_away=True)
    if all(map(_decides_on_numbers, indexes.values())):
        return None
    return outcomes.failed(MAY_BE_LOST if was_fed else LACKS_TEMPLATE, is_away=True)


def _went_elsewhere(index: str) -> Outcome:
    """Return the failure of a change that reached another index.

    The log does not get the index's name, because a pipeline may build it from an item's values.
    """
    cause = "A change went to another index, because an alias has moved or a pipeline sets _index"
    problem = f"{cause}. {_ONE_INDEX}. Let all changes go to one index. This one went to {index}"
    return outcomes.failed(problem, is_away=True, cause=cause)


def _decides_on_numbers(mappings: Json) -> bool:
    """Return whether the mappings say what becomes of a new attribute's whole numbers."""
    if str(mappings.get("dynamic")).lower() in ("false", "strict", "strict_allow_templates"):
        return True
    templates = (it for named in mappings.get("dynamic_templates", ()) for it in named.values())
    kinds = (each.get("match_mapping_type", ()) for each in templates)
    return any("long" in each or "*" in each for each in kinds)  # Each is a text or a list.


def _change_of(record: Record) -> Json:
    change: Json = orjson.loads(record.json)["dynamodb"]
    return change


def _lines(name: str, change: Json) -> bytes:
    version = int(change["SequenceNumber"]) - SEQUENCE_NUMBER_BASE
    what = b'{"_id":%b,"version":%d,"version_type":"external"}' % (orjson.dumps(name), version)
    if (image := change.get("NewImage")) is None:
        return b'{"delete":%b}\n' % what
    return b'{"index":%b}\n%b\n' % (what, orjson.dumps(document_of(image)))


def _cut(actions: Sequence[Action]) -> Iterator[Sequence[Action]]:
    start = size = 0
    for at, action in enumerate(actions):
        size += len(action.lines)
        if at > start and (size > REQUEST_BYTES_MAX or at - start == REQUEST_ACTIONS_MAX):
            yield actions[start:at]
            start, size = at, len(action.lines)
    if actions:
        yield actions[start:]
