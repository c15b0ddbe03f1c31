"""Writes an export's objects in AWS's layout. AWS: "DynamoDB table export output format".

Invariants: the summary comes last. The same lines give the same data files under the same names,
so an export that is written again leaves nothing of its first try behind.
"""

from __future__ import annotations

import hashlib
import struct
import zlib
from base64 import b32encode, b64encode
from collections.abc import Mapping
from typing import Any, Final, NamedTuple

import orjson

from stator_core.model.values.item import Item
from stator_core.times import time_text
from stator_node.item_files import ion_values

_GZIP_HEAD: Final = bytes.fromhex("1f8b 08 00 00000000 00 03")  # RFC 1952: no name and no time
_LAST_BLOCK: Final = b"\x03\x00"  # RFC 1951: an empty one


def item_line(export_format: str, item: Item) -> bytes:
    return _line(export_format, {"Item": item})


def change_line(
    export_format: str, keys: Item, microseconds: int, old: Item | None, new: Item | None
) -> bytes:
    metadata = {"WriteTimestampMicros": {"N": str(microseconds)}}
    parts = {"Metadata": metadata, "Keys": keys, "OldImage": old, "NewImage": new}
    present = {name: part for name, part in parts.items() if part is not None}
    if export_format == "ION":
        return _ion_line({"Record": {"M": _as_maps({"Keys": keys, **present})}})
    return _line(export_format, present)


def _line(export_format: str, parts: dict[str, Item]) -> bytes:
    if export_format == "ION":
        return _ion_line(_as_maps(parts))
    written = {name: orjson.Fragment(_in_order(part)) for name, part in parts.items()}
    return orjson.dumps(written) + b"\n"


def _ion_line(members: Item) -> bytes:
    return f"$ion_1_0 {ion_values.text_of(members)}\n".encode()


def _as_maps(parts: dict[str, Item]) -> Item:
    return {name: {"M": orjson.loads(_in_order(part))} for name, part in parts.items()}


def _in_order(item: Item) -> bytes:
    return orjson.dumps(item, option=orjson.OPT_SORT_KEYS)


class Packed(NamedTuple):
    """Lines as blocks of DEFLATE that others may follow. `checksum` covers the earlier ones too."""

    blocks: bytes
    checksum: int
    items: int
    size: int


class Packer:
    """Compresses some lines of a `DataFile`, maybe in another process. It takes its `checksum`."""

    def __init__(self, checksum: int) -> None:
        self._deflate = zlib.compressobj(3, wbits=-zlib.MAX_WBITS)
        self._blocks: list[bytes] = []
        self._checksum, self._items, self._size = checksum, 0, 0

    def add(self, line: bytes) -> None:
        self._blocks.append(self._deflate.compress(line))
        self._checksum = zlib.crc32(line, self._checksum)
        self._items, self._size = self._items + 1, self._size + len(line)

    def packed(self) -> Packed:
        """Return the compressed lines. Call it once, after the last line."""
        ending = self._deflate.flush(zlib.Z_SYNC_FLUSH) if self._items else b""
        return Packed(b"".join([*self._blocks, ending]), self._checksum, self._items, self._size)


class DataFile:
    """A data file of an export.

    It is a single member of gzip, since some readers stop after one. `size` is that of its lines.
    """

    def __init__(self) -> None:
        self._digest = hashlib.md5(usedforsecurity=False)
        self._parts = [_GZIP_HEAD]
        self.items = self.size = self.checksum = 0

    def add(self, packed: Packed) -> None:
        self._parts.append(packed.blocks)
        self.checksum = packed.checksum
        self.items, self.size = self.items + packed.items, self.size + packed.size

    def content(self) -> bytes:
        """Return the file's bytes. Call it once, after the last line. It lets other threads run."""
        parts, self._parts = self._parts, []
        ending = struct.pack("<II", self.checksum, self.size % 2**32)
        content = b"".join([*parts, _LAST_BLOCK, ending])
        self._digest.update(content)
        return content

    def entry(self, name: str, etag: str) -> dict[str, Any]:
        """Return the file's entry in the manifest.

        `etag` is the store's answer, which is not an MD5 if a KMS key is used.
        """
        return {
            "itemCount": self.items,
            "md5Checksum": b64encode(self._digest.digest()).decode(),
            "etag": etag or self._digest.hexdigest(),
            "dataFileS3Key": name,
        }


class ExportFiles:
    """The names of an ExportDescription's objects, and its manifests."""

    def __init__(self, export: Mapping[str, Any]) -> None:
        self._export = export
        self._period = export.get("IncrementalExportSpecification")
        prefix = export.get("S3Prefix")
        root = f"{prefix.removesuffix('/')}/AWSDynamoDB/" if prefix else "AWSDynamoDB/"
        self._folder = f"{root}{export['ExportArn'].rpartition('/')[2]}/"
        self._data = f"{root if self._period else self._folder}data/"
        self.started = f"{self._folder}_started"
        self.summary = f"{self._folder}manifest-summary.json"

    def data(self, share: int, number: int) -> str:
        place = f"{share}-{number}" if share else number
        drawn = b32encode(_md5(f"{self._folder}{place}".encode()))[:26].decode().lower()
        ending = "ion" if self._export["ExportFormat"] == "ION" else "json"
        return f"{self._data}{drawn}.{ending}.gz"

    def manifests(
        self, entries: list[dict[str, Any]], ended: float, billed_bytes: int
    ) -> list[tuple[str, bytes]]:
        files = b"".join(orjson.dumps(entry) + b"\n" for entry in entries)
        items = sum(entry["itemCount"] for entry in entries)
        summary = orjson.dumps(self._summary(items, ended, billed_bytes))
        return [
            (f"{self._folder}manifest-files.md5", b64encode(_md5(files))),
            (f"{self._folder}manifest-files.json", files),
            (f"{self._folder}manifest-summary.md5", b64encode(_md5(summary))),
            (self.summary, summary),
        ]

    def _summary(self, items: int, ended: float, billed_bytes: int) -> dict[str, Any]:
        export, period = self._export, self._period
        if period:
            times = {f"export{end}Time": period[f"Export{end}Time"] for end in ("From", "To")}
            last = {"outputView": period["ExportViewType"], "exportType": "INCREMENTAL_EXPORT"}
        else:
            times, last = {"exportTime": export["ExportTime"]}, {}
        return {
            "version": "2023-08-01" if period else "2020-06-30",
            "exportArn": export["ExportArn"],
            "startTime": time_text(export["StartTime"], "milliseconds"),
            "endTime": time_text(ended, "milliseconds"),
            "tableArn": export["TableArn"],
            "tableId": export["TableId"],
            **{name: time_text(seconds, "milliseconds") for name, seconds in times.items()},
            "s3Bucket": export["S3Bucket"],
            "s3Prefix": export.get("S3Prefix"),
            "s3SseAlgorithm": export["S3SseAlgorithm"],
            "s3SseKmsKeyId": export.get("S3SseKmsKeyId"),
            "manifestFilesS3Key": f"{self._folder}manifest-files.json",
            "billedSizeBytes": billed_bytes,
            "itemCount": items,
            "outputFormat": export["ExportFormat"],
            **last,
        }


def _md5(content: bytes) -> bytes:
    return hashlib.md5(content, usedforsecurity=False).digest()
