"""Writes an export's objects in AWS's layout. AWS: "DynamoDB table export output format".

Invariants: the summary comes last. The same lines give the same data files under the same names,
so an export that is written again leaves nothing of its first try behind.
"""

from __future__ import annotations

import asyncio
import hashlib
import zlib
from base64 import b32encode, b64encode
from collections.abc import AsyncIterable, AsyncIterator, Mapping
from datetime import UTC, datetime
from typing import Any, Final

import orjson

from stator_core.model.values.item import Item
from stator_node.features.backups.files import ion_values

FILE_BYTES: Final = 16 << 20  # before compression
TURN_BYTES: Final = 64 << 10  # then the event loop serves others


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


def _ion_line(struct: Item) -> bytes:
    return f"$ion_1_0 {ion_values.text_of(struct)}\n".encode()


def _as_maps(parts: dict[str, Item]) -> Item:
    return {name: {"M": orjson.loads(_in_order(part))} for name, part in parts.items()}


def _in_order(item: Item) -> bytes:
    return orjson.dumps(item, option=orjson.OPT_SORT_KEYS)


class ExportFiles:
    """Names and contents for an ExportDescription: first `data`, then `manifests`."""

    def __init__(self, export: Mapping[str, Any], file_bytes: int = FILE_BYTES) -> None:
        self._export = export
        self._file_bytes = file_bytes
        self._period = export.get("IncrementalExportSpecification")
        prefix = export.get("S3Prefix")
        root = f"{prefix.removesuffix('/')}/AWSDynamoDB/" if prefix else "AWSDynamoDB/"
        self._folder = f"{root}{export['ExportArn'].rpartition('/')[2]}/"
        self._data = f"{root if self._period else self._folder}data/"
        self._files: list[dict[str, Any]] = []
        self.started = f"{self._folder}_started"
        self.summary = f"{self._folder}manifest-summary.json"
        self.items = 0

    async def data(self, lines: AsyncIterable[bytes]) -> AsyncIterator[tuple[str, bytes]]:
        """At least one file."""
        packer, content, items, size = zlib.compressobj(3, wbits=31), bytearray(), 0, 0
        async for line in lines:
            if size >= self._file_bytes:
                yield self._file(bytes(content) + packer.flush(), items)
                packer, content, items, size = zlib.compressobj(3, wbits=31), bytearray(), 0, 0
            content += packer.compress(line)
            items, size = items + 1, size + len(line)
            if size % TURN_BYTES < len(line):
                await asyncio.sleep(0)
        yield self._file(bytes(content) + packer.flush(), items)

    def uploaded(self, etag: str) -> None:
        """What the store has answered for the last data file: with a KMS key it is no MD5."""
        self._files[-1]["etag"] = etag or self._files[-1]["etag"]

    def manifests(self, ended: float, billed_bytes: int) -> list[tuple[str, bytes]]:
        files = b"".join(orjson.dumps(entry) + b"\n" for entry in self._files)
        summary = orjson.dumps(self._summary(ended, billed_bytes))
        return [
            (f"{self._folder}manifest-files.md5", b64encode(_md5(files))),
            (f"{self._folder}manifest-files.json", files),
            (f"{self._folder}manifest-summary.md5", b64encode(_md5(summary))),
            (self.summary, summary),
        ]

    def _file(self, content: bytes, items: int) -> tuple[str, bytes]:
        drawn = b32encode(_md5(f"{self._folder}{len(self._files)}".encode()))[:26].decode().lower()
        ending = "ion" if self._export["ExportFormat"] == "ION" else "json"
        name, digest = f"{self._data}{drawn}.{ending}.gz", _md5(content)
        entry = {
            "itemCount": items,
            "md5Checksum": b64encode(digest).decode(),
            "etag": digest.hex(),
            "dataFileS3Key": name,
        }
        self._files.append(entry)
        self.items += items
        return name, content

    def _summary(self, ended: float, billed_bytes: int) -> dict[str, Any]:
        export, period = self._export, self._period
        if period:
            times = {f"export{end}Time": period[f"Export{end}Time"] for end in ("From", "To")}
            last = {"outputView": period["ExportViewType"], "exportType": "INCREMENTAL_EXPORT"}
        else:
            times, last = {"exportTime": export["ExportTime"]}, {}
        return {
            "version": "2023-08-01" if period else "2020-06-30",
            "exportArn": export["ExportArn"],
            "startTime": _time(export["StartTime"]),
            "endTime": _time(ended),
            "tableArn": export["TableArn"],
            "tableId": export["TableId"],
            **{name: _time(seconds) for name, seconds in times.items()},
            "s3Bucket": export["S3Bucket"],
            "s3Prefix": export.get("S3Prefix"),
            "s3SseAlgorithm": export["S3SseAlgorithm"],
            "s3SseKmsKeyId": export.get("S3SseKmsKeyId"),
            "manifestFilesS3Key": f"{self._folder}manifest-files.json",
            "billedSizeBytes": billed_bytes,
            "itemCount": self.items,
            "outputFormat": export["ExportFormat"],
            **last,
        }


def _md5(content: bytes) -> bytes:
    return hashlib.md5(content, usedforsecurity=False).digest()


def _time(seconds: float) -> str:
    written = datetime.fromtimestamp(seconds, UTC).isoformat(timespec="milliseconds")
    return written.replace("+00:00", "Z")
