"""The flags of the object store, which holds the archive, exports and imports."""

from __future__ import annotations

import argparse
import os
import re
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Final

from stator_node.engine.object_store.settings import StoreSettings, beside, place_of
from stator_node.features import Flags
from stator_node.roles import topics
from stator_node.roles.topics import group

INTERVAL_VARIABLE: Final = "STATOR_ARCHIVE_INTERVAL_SECONDS"


def _add(parser: argparse.ArgumentParser, default: str = "nowhere") -> None:
    store = group(parser, topics.BACKUPS)
    store.add_argument(
        "--archive",
        metavar="URL",
        help=f"where backups go: s3://BUCKET/PREFIX, gs://…, az://… or file:///FOLDER ({default})",
    )
    store.add_argument(
        "--archive-keys",
        type=Path,
        metavar="FILE",
        help="encrypt the archive with this file's keys: 32 bytes each, one a line, and the "
        "first encrypts. Nothing can be restored without them",
    )
    store.add_argument(
        "--store-endpoint",
        metavar="URL",
        help="the endpoint of an S3 server other than the cloud's own",
    )
    store.add_argument("--store-region", metavar="NAME", help="the Region of S3's buckets")
    store.add_argument(
        "--store-credentials",
        type=Path,
        metavar="FOLDER",
        help="a directory with files such as AWS_ACCESS_KEY_ID (the environment's credentials)",
    )
    store.add_argument(
        "--store-buckets",
        type=Path,
        metavar="FOLDER",
        help="with a file:// archive, the directory that holds the buckets of exports and imports "
        "(FOLDER/buckets)",
    )


def _add_for_control(parser: argparse.ArgumentParser, default: str = "nowhere") -> None:
    _add(parser, default)
    group(parser, topics.BACKUPS).add_argument(
        "--archive-interval",
        type=_interval,
        default=os.environ.get(INTERVAL_VARIABLE) or None,
        metavar="SECONDS",
        help="how often changes go to the archive, and so the RPO if all data directories are lost "
        f"(${INTERVAL_VARIABLE}, or 5; 2 for one process, and where a cluster has that on record)",
    )


def _interval(text: str) -> int:
    if not re.fullmatch("[1-5]", text):
        raise argparse.ArgumentTypeError(
            f"give whole seconds from 1 to 5, here or in {INTERVAL_VARIABLE}, and not {text!r}"
        )
    return int(text)


def _settings(
    parser: argparse.ArgumentParser,
    parsed: argparse.Namespace,
    default: StoreSettings | None = None,
) -> StoreSettings | None:
    """Return the object store's settings from the flags.

    A named archive needs named keys, because generated keys would be lost with the disk.
    """
    keys, reach = (
        parsed.archive_keys,
        (parsed.store_endpoint, parsed.store_region, parsed.store_credentials),
    )
    if parsed.archive is None:
        if any(reach) or parsed.store_buckets or (keys and default is None):
            parser.error("the flags of the object store need --archive")
        return replace(default, keys=keys, makes_keys=False) if default and keys else default
    if keys is None:
        parser.error("--archive needs --archive-keys: `openssl rand -base64 32 > FILE` makes one")
    if parsed.store_endpoint and not re.fullmatch(r"https?://\S+", parsed.store_endpoint):
        parser.error("--store-endpoint begins with https:// or http://")
    try:
        place_of(parsed.archive)
    except ValueError as error:
        parser.error(f"--archive: {error}")
    buckets = parsed.store_buckets or beside(parsed.folder).buckets
    return StoreSettings(parsed.archive, keys, buckets, False, *reach)


def _of_control(
    parser: argparse.ArgumentParser,
    parsed: argparse.Namespace,
    default: StoreSettings | None = None,
) -> StoreSettings | None:
    store = _settings(parser, parsed, default)
    return None if store is None else replace(store, interval_seconds=parsed.archive_interval)


def _of_local(parser: argparse.ArgumentParser, parsed: argparse.Namespace) -> StoreSettings | None:
    return _of_control(parser, parsed, beside(parsed.folder))


BY_COMMAND: Final = {
    "local": Flags(partial(_add_for_control, default="FOLDER/archive"), _of_local),
    "supervisor": Flags(_add_for_control, _of_control),
    "node": Flags(_add, _settings),
}
