"""Reads the manifests of an export. Source: AWS, "DynamoDB table export output format"."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final, NamedTuple

import orjson

from stator_core.features.migration.definition import Description
from stator_core.features.migration.failure import NeedsDecision
from stator_core.features.migration.shards import KEPT_SECONDS
from stator_core.times import epoch_seconds

SUMMARY: Final = "manifest-summary.json"
FILES: Final = "manifest-files.json"


class DataFile(NamedTuple):
    name: str  # from the export's directory on
    items: int


class Export(NamedTuple):
    arn: str
    table_arn: str
    table_id: str
    time: float
    input_format: str
    files: list[DataFile]

    def check_fits(self, table: Description, stream_created: float, now: float) -> None:
        """Raise NeedsDecision unless the export is of this table, and the stream continues it."""
        table_id = table.get("TableId", self.table_id)
        if (self.table_arn, self.table_id) != (table["TableArn"], table_id):
            raise NeedsDecision(f"the export is of another table: {self.table_arn} {self.table_id}")
        if self.time < stream_created:
            raise NeedsDecision(
                "the export is older than the source's stream, so changes between the two are "
                "unknown. Export again, now that the stream is on"
            )
        if now - self.time > KEPT_SECONDS:
            raise NeedsDecision(
                "the export is older than the 24 hours that the source's stream keeps. Export again"
            )


def read(summary: bytes, files: bytes) -> Export:
    """Parse an export's two manifests. Raises NeedsDecision."""
    listed = []
    for number, line in enumerate(files.splitlines(), 1):
        if line.strip():
            with _reading(f"{FILES}, line {number}"):
                entry = orjson.loads(line)
                name = entry["dataFileS3Key"].rpartition("/")[2]
                listed.append(DataFile(f"data/{name}", int(entry["itemCount"])))
    with _reading(SUMMARY):
        members = orjson.loads(summary)
        if members.get("exportType") == "INCREMENTAL_EXPORT":
            raise NeedsDecision("the export is incremental: give a full one")
        if (items := sum(each.items for each in listed)) != members["itemCount"]:
            raise NeedsDecision(f"{FILES} lists {items} items, {SUMMARY} {members['itemCount']}")
        return Export(
            members["exportArn"],
            members["tableArn"],
            members["tableId"],
            epoch_seconds(members["exportTime"]),
            members["outputFormat"],
            listed,
        )


@contextmanager
def _reading(place: str) -> Iterator[None]:
    try:
        yield
    except KeyError as error:
        raise NeedsDecision(f"{place}: {error} is missing") from None
    except (ValueError, TypeError, AttributeError) as error:
        raise NeedsDecision(f"{place}: this is not an export's manifest: {error}") from None
