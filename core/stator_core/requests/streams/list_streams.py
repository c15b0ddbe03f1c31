"""ListStreams: the streams of the caller's tables, or of one, in pages of up to a hundred.

In: a request body, then the streams. Out: one page. A stream that was disabled, or whose table is
gone, is listed as long as it has records. AWS: API reference, ListStreams.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

from stator_core.errors import ValidationException
from stator_core.limits import LIST_STREAMS_LIMIT_MAX
from stator_core.model.feeds.stream import Stream
from stator_core.model.values.rules import INVALID
from stator_core.requests.members.constraints import Violations
from stator_core.requests.members.shapes import INTEGER, STRING, Structure, check
from stator_core.requests.streams.members import (
    check_stream_arn,
    collect_stream_arn,
)
from stator_core.requests.tables.members import collect_name

SHAPE = Structure(
    "ListStreamsInput",
    {"TableName": STRING, "Limit": INTEGER, "ExclusiveStartStreamArn": STRING},
)


@dataclass(frozen=True, slots=True)
class ListStreams:
    table_name: str | None
    limit: int
    exclusive_start_stream_arn: str | None

    def candidates(self, streams: Iterable[Stream]) -> list[Stream]:
        """Return the streams of the page, and the one that follows them."""
        start = self.exclusive_start_stream_arn
        found = sorted(
            (
                stream
                for stream in streams
                if self.table_name in (None, stream.table.name)
                and (start is None or stream.arn > start)
            ),
            key=lambda stream: stream.arn,
        )
        return found[: self.limit + 1]

    def answer(self, streams: Iterable[Stream]) -> dict[str, Any]:
        """Return one page of the streams, ordered by their ARNs. The start need not exist."""
        found = self.candidates(streams)
        page: dict[str, Any] = {
            "Streams": [
                {
                    "StreamArn": stream.arn,
                    "TableName": stream.table.name,
                    "StreamLabel": stream.label,
                }
                for stream in found[: self.limit]
            ]
        }
        if len(found) > self.limit:
            page["LastEvaluatedStreamArn"] = found[self.limit - 1].arn
        return page


def parse(body: dict[str, Any]) -> ListStreams:
    check(body, SHAPE)
    violations = Violations()
    name, start = body.get("TableName"), body.get("ExclusiveStartStreamArn")
    if name is not None:
        collect_name(violations, "tableName", name)
    limit = body.get("Limit")
    violations.range("limit", limit, 1)
    collect_stream_arn(violations, "exclusiveStartStreamArn", start)
    violations.raise_any()
    if limit is not None and limit > LIST_STREAMS_LIMIT_MAX:
        raise ValidationException(
            f"{INVALID}Limit cannot be greater than the maximum allowed size: "
            f"{LIST_STREAMS_LIMIT_MAX}"
        )
    if start is not None:
        check_stream_arn(start)
    return ListStreams(name, LIST_STREAMS_LIMIT_MAX if limit is None else limit, start)
