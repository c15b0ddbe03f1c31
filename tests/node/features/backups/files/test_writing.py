"""The lines and objects of an export, byte for byte."""

import gzip
import json
import re
from base64 import b64encode
from decimal import Decimal
from hashlib import md5

import pytest

from stator_node.features.backups.files.writing import (
    DataFile,
    ExportFiles,
    Packer,
    change_line,
    item_line,
)
from support.backups.file_rows import boat

EXPORT = {
    "ExportArn": "table/boats/export/017-5c",
    "StartTime": 1796117400.25,
    "ExportTime": 1796117400.001,
    "TableArn": "table/boats",
    "TableId": "7d",
    "S3Bucket": "harbour",
    "S3SseAlgorithm": "AES256",
    "ExportFormat": "DYNAMODB_JSON",
}


def written(files, **members):
    """`files` has the lines of each."""
    names, objects, entries = ExportFiles(EXPORT | members), {}, []
    for share, lines in enumerate(files):
        file, name = DataFile(), names.data(share, 0)
        for line in lines:
            packer = Packer(file.checksum)
            packer.add(line)
            file.add(packer.packed())
            file.add(Packer(file.checksum).packed())  # A filter has kept nothing of this portion.
        objects[name] = file.content()
        entries.append(file.entry(name, ""))
    return objects | dict(names.manifests(entries, 1796117541.627, 9))


@pytest.mark.parametrize(
    "text", ["103.", "0.", "-12d2", "1d125", "123.45", "-0.001", "0.0000015", "-15d-8", "1d-130"]
)
def test_numbers_in_ion(text):
    item = {"n": {"N": f"{Decimal(text.replace('d', 'e')):f}"}}

    assert item_line("ION", item).decode() == f"$ion_1_0 {{Item:{{n:{text}}}}}\n"


def test_changes():
    assert change_line("DYNAMODB_JSON", boat("a"), 17, None, boat("a", 8)) == (
        b'{"Metadata":{"WriteTimestampMicros":{"N":"17"}},"Keys":{"name":{"S":"a"}},'
        b'"NewImage":{"berth":{"N":"8"},"name":{"S":"a"}}}\n'
    )
    assert change_line("ION", boat("a"), 17, boat("a"), boat("a", 8)) == (
        b'$ion_1_0 {Record:{Keys:{name:"a"},Metadata:{WriteTimestampMicros:17.},'
        b'OldImage:{name:"a"},NewImage:{berth:8.,name:"a"}}}\n'
    )


@pytest.mark.parametrize("prefix", ["nightly", "nightly/"])
def test_manifests_vouch_for_every_file(prefix):
    objects = written([[b"1\n", b"2\n"], [b"3\n"]], S3Prefix=prefix)

    folder = "nightly/AWSDynamoDB/017-5c/"
    entries = list(map(json.loads, objects[folder + "manifest-files.json"].splitlines()))
    for entry, lines in zip(entries, [b"1\n2\n", b"3\n"], strict=True):
        content = objects[entry["dataFileS3Key"]]
        assert re.fullmatch(folder + r"data/[a-z2-7]{26}\.json\.gz", entry["dataFileS3Key"])
        assert (gzip.decompress(content), entry["itemCount"]) == (lines, len(lines) // 2)
        assert entry["md5Checksum"].encode() == b64encode(md5(content).digest())
    for name in (folder + "manifest-files", folder + "manifest-summary"):
        assert objects[name + ".md5"] == b64encode(md5(objects[name + ".json"]).digest())


def test_a_file_may_be_empty_and_the_summary_comes_last():
    data, _, _, _, summary = written([[]]).values()

    assert gzip.decompress(data) == b""
    assert summary == (
        b'{"version":"2020-06-30","exportArn":"table/boats/export/017-5c",'
        b'"startTime":"2026-12-01T09:30:00.250Z","endTime":"2026-12-01T09:32:21.627Z",'
        b'"tableArn":"table/boats","tableId":"7d","exportTime":"2026-12-01T09:30:00.001Z",'
        b'"s3Bucket":"harbour","s3Prefix":null,"s3SseAlgorithm":"AES256","s3SseKmsKeyId":null,'
        b'"manifestFilesS3Key":"AWSDynamoDB/017-5c/manifest-files.json","billedSizeBytes":9,'
        b'"itemCount":0,"outputFormat":"DYNAMODB_JSON"}'
    )


def test_names_in_ion_are_quoted_where_they_would_mean_something_else():
    line = item_line("ION", {name: {"NULL": True} for name in ("$12", "$a", "nan")})

    assert line == b"$ion_1_0 {Item:{'$12':null,$a:null,'nan':null}}\n"
