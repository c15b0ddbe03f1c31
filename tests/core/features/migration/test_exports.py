"""Which exports a migration can begin with."""

from __future__ import annotations

import orjson
import pytest

from stator_core.features.migration import exports
from stator_core.features.migration.failure import NeedsDecision

TABLE = {"TableArn": "table", "TableId": "id"}
SUMMARY = {
    "exportArn": "export",
    "tableArn": "table",
    "tableId": "id",
    "exportTime": "1970-01-02T00:00:00.000Z",
    "itemCount": 3,
    "outputFormat": "ION",
}
FILES = b'{"itemCount":3,"dataFileS3Key":"nightly/AWSDynamoDB/01/data/a.ion.gz"}\r\n\n'
TIME = 86_400


def test_files_are_found_beside_the_manifests_wherever_those_were_moved():
    export = exports.read(orjson.dumps(SUMMARY), FILES)

    assert (export.time, export.files) == (TIME, [("data/a.ion.gz", 3)])
    export.check_fits(TABLE, TIME - 1, TIME + 3600)


@pytest.mark.parametrize(
    "members, files, complaint",
    [
        ({"exportType": "INCREMENTAL_EXPORT"}, FILES, "incremental"),
        ({}, b"", "lists 0 items, manifest-summary.json 3"),
        ({}, FILES + b"{}", "manifest-files.json, line 3: 'dataFileS3Key' is missing"),
        ({"exportTime": "noon"}, FILES, "manifest-summary.json: this is not"),
    ],
)
def test_a_wrong_manifest_is_refused_with_its_place(members, files, complaint):
    with pytest.raises(NeedsDecision, match=complaint):
        exports.read(orjson.dumps(SUMMARY | members), files)


@pytest.mark.parametrize(
    "table, stream_created, now, complaint",
    [
        (TABLE | {"TableId": "made again"}, 0, TIME, "of another table"),
        (TABLE, TIME + 1, TIME + 2, "older than the source's stream"),
        (TABLE, 0, 2 * TIME, "older than the 24 hours"),
    ],
)
def test_the_stream_must_reach_back_to_the_export(table, stream_created, now, complaint):
    with pytest.raises(NeedsDecision, match=complaint):
        exports.read(orjson.dumps(SUMMARY), FILES).check_fits(table, stream_created, now)
