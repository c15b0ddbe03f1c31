"""Says which build runs, and finds the edits that a compiled build would hide.

Python prefers a compiled module to the source next to it. So a compiled build has a record of the
checksums of its sources, and `stator` does not start if one of them has changed.
"""

from __future__ import annotations

import json
import os
import zlib

RECORD = "stator_node/compiled_from.json"
INSTALLED = os.path.dirname(os.path.dirname(__file__))


def name(directory: str = INSTALLED) -> str:
    return "compiled" if os.path.exists(os.path.join(directory, RECORD)) else "interpreted"


def record(directory: str, sources: list[str]) -> None:
    with open(os.path.join(directory, RECORD), "w") as file:
        json.dump({each: _checksum(os.path.join(directory, each)) for each in sources}, file)


def refuse_if_stale(directory: str = INSTALLED) -> None:
    """End the program if a source is not the one that was compiled."""
    if name(directory) == "interpreted":
        return
    with open(os.path.join(directory, RECORD)) as file:
        checksums = json.load(file)
    for source, checksum in checksums.items():
        if _checksum(path := os.path.join(directory, source)) != checksum:
            raise SystemExit(
                f"stator: {path} has changed since it was compiled, and the change would have no"
                " effect. Build Stator again from the changed source."
            )


def _checksum(path: str) -> int | None:
    try:
        with open(path, "rb") as file:
            return zlib.crc32(file.read())
    except FileNotFoundError:
        return None
