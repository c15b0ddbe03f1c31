"""Answers ListTables and ListStreams for a principal with a table prefix, such as a team's user.

Such a principal needs the action only on `table/PREFIX*`, and is shown the tables of that prefix
on which it has it. A team's user is shown all on which it has it.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Any, Final

import orjson

from stator_core.features.access.authorization.required import Permission, TableLookup
from stator_core.json_types import Body
from stator_core.limits import LIST_STREAMS_LIMIT_MAX, LIST_TABLES_LIMIT_MAX
from stator_core.requests.streams import list_streams
from stator_core.requests.tables import list_tables


@dataclass(frozen=True, slots=True)
class Listing:
    """How a listing is paged.

    `member` holds an answer's entries, and the names of its paging members end in `position`.
    """

    parse: Callable[[Body], object]
    member: str
    position: str
    limit: int
    table_of: Callable[[Any], str]
    position_of: Callable[[Any], str]
    permission_on: Callable[[Any, TableLookup], Permission]

    async def page(
        self, body: Body, ask: Callable[[Body], Awaitable[bytes]], is_shown: Callable[[Any], bool]
    ) -> bytes:
        """Read on until the page is full, so that its last position never names a hidden table."""
        limit, last = body.get("Limit") or self.limit, f"LastEvaluated{self.position}"
        request, shown = body | {"Limit": self.limit}, list[Any]()
        while True:
            answer = orjson.loads(await ask(request))
            shown += (each for each in answer[self.member] if is_shown(each))
            if len(shown) > limit:
                end = self.position_of(shown[limit - 1])
                return orjson.dumps({self.member: shown[:limit], last: end})
            if last not in answer:
                return orjson.dumps({self.member: shown})
            request = request | {f"ExclusiveStart{self.position}": answer[last]}


LISTINGS: Final = {
    "ListTables": Listing(
        list_tables.parse,
        "TableNames",
        "TableName",
        LIST_TABLES_LIMIT_MAX,
        str,
        str,
        lambda name, table_lookup: table_lookup.on_table("ListTables", name),
    ),
    "ListStreams": Listing(
        list_streams.parse,
        "Streams",
        "StreamArn",
        LIST_STREAMS_LIMIT_MAX,
        lambda stream: stream["TableName"],
        lambda stream: stream["StreamArn"],
        lambda stream, table_lookup: table_lookup.on_stream("ListStreams", stream["StreamArn"]),
    ),
}
