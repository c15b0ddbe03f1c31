"""Scan: every item of a table, an index, or one segment of either.

In: the JSON body. Out of `parse`: a `Scan`; out of `Scan.bind`, once the table is known: the
`RangeRead` that the shell walks. AWS: API reference, Scan. Texts and order of checks are as
DynamoDB answers (captured 2026-10). The two paths are those of `query.py`.

The order is that of the partition keys' hashes, then of the sort keys. A partition key belongs to
one segment whole, whatever partitions the table has, so TotalSegments must stay the same while a
client pages through.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, Final

from stator_core.errors import DynamoDBError, ValidationException
from stator_core.model.expressions.substitutions import Layer, Substitutions
from stator_core.model.keys import keys
from stator_core.model.tables.table import Index, Table
from stator_core.model.values.item import Item
from stator_core.requests.members import rules
from stator_core.requests.members.constraints import is_table_name, table_name_of
from stator_core.requests.members.layers import LEGACY, Reading, plain_values
from stator_core.requests.members.nested_keys import check_nested_keys
from stator_core.requests.members.shapes import CONDITIONS, INTEGER, Structure
from stator_core.requests.ranges import selection, start_key
from stator_core.requests.ranges.members import (
    RANGE_MEMBERS,
    RangeRequest,
    checked_options,
    usual_options,
)
from stator_core.requests.ranges.read import RangeRead, after, find_index

SHAPE: Final = Structure(
    "ScanInput",
    {**RANGE_MEMBERS, "ScanFilter": CONDITIONS, "TotalSegments": INTEGER, "Segment": INTEGER},
)
# Segments and legacy members are rare enough for the slow path.
_USUAL: Final = SHAPE.members.keys() - {*LEGACY["Scan"], "Segment", "TotalSegments"}


@dataclass(slots=True)
class Scan(RangeRequest):
    """A checked request: segment `segment` of `total_segments`."""

    segment: int = 0
    total_segments: int = 1

    def bind(self, table: Table) -> RangeRead:
        """Bind the Scan to a table. Raises ValidationException if it does not fit the schema."""
        index = find_index(table, self.index_name, self.consistent_read, "Scan")
        selection.check_all_attributes(self.select, index)
        ranges = keys.scan_bounds(table, index, self.segment, self.total_segments)
        if self.exclusive_start_key is not None:
            ranges = self._rest(table, index, ranges, self.exclusive_start_key)
        check_nested_keys(table, self.filter, self.projection)
        read = RangeRead(
            table=table,
            table_name=self.sent_name or self.table_name,
            index=index,
            ranges=ranges,
            limit=self.limit,
            filter=self.filter,
            projection=self.projection,
            select=self.select,
            consistent_read=self.consistent_read,
            fetch_base=selection.check_projection(table, index, self.select, self.projection),
            interleaved=index is not None and not index.is_global,
            return_consumed_capacity=self.return_consumed_capacity,
        )
        read.whole = read.is_whole()
        return read

    def _rest(
        self, table: Table, index: Index | None, ranges: list[keys.Range], start: Item
    ) -> list[keys.Range]:
        """Return the ranges behind the start key, which must lie within the segment."""
        start_key.check_schema(start, table, index, "Scan")
        rest = after(ranges, keys.position_after(table, index, start), reverse=False)
        if rest is None:
            raise ValidationException(
                f"{start_key.INVALID_START}: "
                "Invalid ExclusiveStartKey. Please use ExclusiveStartKey with correct Segment. "
                f"TotalSegments: {self.total_segments} Segment: {self.segment}"
            )
        return rest


def parse(body: dict[str, Any]) -> Scan:
    """Read and check a body by itself (no table yet).

    Raises SerializationException and ValidationException.
    """
    try:
        request = _parse_usual(body)
    except DynamoDBError:
        request = None  # The slow path finds the first error in DynamoDB's order, and its words.
    return request or _parse_in_order(body)


def _parse_usual(body: dict[str, Any]) -> Scan | None:
    """Parse on the fast path. Return None unless the request is usual and valid."""
    table_name = body.get("TableName")
    if not is_table_name(table_name) or not body.keys() <= _USUAL:
        return None
    if not plain_values(body.get("ExpressionAttributeValues")):
        return None
    options = usual_options(body, Substitutions.parse(body, Layer.NEW))
    return None if options is None else Scan(table_name, *options)


def _parse_in_order(body: dict[str, Any]) -> Scan:
    """Parse on the slow path, with every check in DynamoDB's order."""
    reading = Reading("Scan", body, SHAPE)
    body = reading.body
    reading.check_across_members()
    condition = reading.legacy_condition()
    projection = reading.attributes_to_get()
    start_key.check_values(body.get("ExclusiveStartKey", {}), "Scan", reading.layer is Layer.OLD)
    substitutions = reading.substitutions()
    condition = reading.condition(substitutions) or condition
    projection = reading.projection(substitutions) or projection
    substitutions.check_all_used(reading.layer)
    rules.stop_at(body, rules.select)  # The new layer checks it only now.
    options = checked_options(body, condition, projection)
    return Scan(table_name_of(body["TableName"]), *options, body["TableName"], *_segments(body))


def _segments(body: dict[str, Any]) -> tuple[int, int]:
    """Return Segment and TotalSegments, which must come together or not at all."""
    segment = body.get("Segment")
    total_segments = body.get("TotalSegments")
    if segment is None and total_segments is None:
        return 0, 1
    if total_segments is None:
        raise ValidationException(
            "The TotalSegments parameter is required but was not present in the request when "
            "Segment parameter is present"
        )
    if segment is None:
        raise ValidationException(
            "The Segment parameter is required but was not present in the request when parameter "
            "TotalSegments is present"
        )
    if segment >= total_segments:
        raise ValidationException(
            "The Segment parameter is zero-based and must be less than parameter TotalSegments"
        )
    return segment, total_segments
