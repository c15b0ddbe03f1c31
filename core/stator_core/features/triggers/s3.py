"""The objects that a trigger leaves in an object store: gzipped JSON lines, in directories by hour.

    PREFIX/YYYY/MM/DD/HH/YYYY-MM-DD-HH-MM-SS-DIGEST.json.gz

A line is Lambda's record. The time is that of the object's first change, in UTC. DIGEST is of the
object's bytes, so whoever writes a name again, even a deposed leader, writes the same bytes. No
part of a name comes from a client.
"""

from __future__ import annotations

import datetime as dt
import hashlib
import re
import sys
import zlib
from collections.abc import Sequence
from typing import Final, NamedTuple

from stator_core.clock import milliseconds_of
from stator_core.features.triggers.batches import Batch
from stator_core.features.triggers.records import NO_STAMP, Record
from stator_core.features.triggers.trigger import ENDLESS, Settings
from stator_core.model.feeds.stream import sequence_number

FORM: Final = "s3://BUCKET[/PREFIX][?megabytes=N&seconds=N]"
HOUR_SECONDS: Final = 3600
PREFIX_CHARACTERS_MAX: Final = 900  # S3's names have up to 1,024.
# The default, the least and the greatest. They are Firehose's, but that it allows 128 MiB.
OPTIONS: Final = {"megabytes": (5, 1, 64), "seconds": (300, 0, 900)}
_URL: Final = re.compile(r"s3://([A-Za-z0-9][\w.-]{0,254})(?:/([^?]*))?(?:\?(.*))?", re.ASCII)
_FOLDER: Final = re.compile(r"(?!\.\.?$)[\w.=-]{1,255}", re.ASCII)
_GZIP: Final = 16 + zlib.MAX_WBITS  # Its header has no time, so the same lines give the same bytes.
_LINES_AT_ONCE: Final = 256


class Destination(NamedTuple):
    """Where objects go, and when. `prefix` is empty or ends with a slash.

    An object is due when its lines have `size` bytes, or its first change is `seconds` old.
    """

    bucket: str
    prefix: str
    size: int
    seconds: int

    def seconds_under(self, settings: Settings) -> int:
        """Return how long a change may wait: never so long that it is given up as too old."""
        age = settings.record_age_seconds
        return self.seconds if age == ENDLESS else min(self.seconds, age // 2)


def destination_of(url: str) -> Destination:
    """Parse a bucket's URL. Raises ValueError, without the URL, which may have a password."""
    if (found := _URL.fullmatch(url)) is None:
        raise ValueError(f"give {FORM}; the endpoint and credentials are the object store's")
    folders = found[2].removesuffix("/").split("/") if found[2] else []
    prefix = "".join(f"{each}/" for each in folders)
    if not all(map(_FOLDER.fullmatch, folders)) or len(prefix) > PREFIX_CHARACTERS_MAX:
        raise ValueError(
            f"a prefix has up to {PREFIX_CHARACTERS_MAX} of A-Z, a-z, 0-9 and _.=-/, and no part "
            "that is empty, . or .."
        )
    given: dict[str, int] = {}
    for option in found[3].split("&") if found[3] else ():
        name, _, number = option.partition("=")
        if name not in OPTIONS or name in given:
            raise ValueError(f"give {FORM}, with each option at most once")
        _, least, greatest = OPTIONS[name]
        if not re.fullmatch("[0-9]{1,4}", number) or not least <= int(number) <= greatest:
            raise ValueError(f"{name} is a whole number from {least} to {greatest}")
        given[name] = int(number)
    chosen = {name: default for name, (default, _, _) in OPTIONS.items()} | given
    return Destination(found[1], prefix, chosen["megabytes"] << 20, chosen["seconds"])


class ObjectBatch(Batch):
    """The records of one object. Its changes are of one hour, so its directory is right for all."""

    def __init__(self, destination: Destination) -> None:
        hourly = Settings(batch_size=sys.maxsize, tumbling_window_seconds=HOUR_SECONDS)
        super().__init__(hourly, destination.size)


class Tally(ObjectBatch):
    """Tells when an object would be full. It keeps only the first record, without its JSON."""

    def add(self, record: Record) -> bool:
        is_added = super().add(record)
        self.records[:] = [self.records[0]._replace(json=b"")]
        return is_added


def read_at(item: Record, stamp: int) -> Record:
    """Mark the line of an existing item as read when its partition's feed ended at `stamp`.

    Its SequenceNumber cannot place it among the changes. That is the timestamp of its last write,
    which in a global table is by another Region's clock, and may be greater than that of a later
    change.
    """
    member = b',"readAtSequenceNumber":"%b"}' % sequence_number(stamp).encode()
    return item._replace(json=item.json[:-1] + member)


def object_of(prefix: str, records: Sequence[Record], now: float) -> tuple[str, bytes]:
    """Return an object's name and content.

    Existing items and dead letters go to the start of the present hour.

    It is long work, and holds the interpreter only for a few lines at a time.
    """
    compressor, parts = zlib.compressobj(wbits=_GZIP), []
    for start in range(0, len(records), _LINES_AT_ONCE):
        lines = [each.json for each in records[start : start + _LINES_AT_ONCE]]
        parts.append(compressor.compress(b"\n".join([*lines, b""])))
    content, stamp = b"".join([*parts, compressor.flush()]), records[0].stamp
    seconds = now - now % HOUR_SECONDS if stamp == NO_STAMP else milliseconds_of(stamp) // 1000
    moment = dt.datetime.fromtimestamp(seconds, dt.UTC)
    digest = hashlib.sha256(content).hexdigest()[:32]
    return f"{prefix}{moment:%Y/%m/%d/%H/%Y-%m-%d-%H-%M-%S}-{digest}.json.gz", content
