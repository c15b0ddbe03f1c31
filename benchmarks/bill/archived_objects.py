"""Prints what an entry of the archive's full objects takes in the store, and in CPU time.

    python -P archived_objects.py FILE...

Each file holds an object before compression, made by `full_objects.py`. This runs with the measured
build's code. The time is that of packing, compressing and encrypting. It leaves out reading the
entries, and the upload.
"""

from __future__ import annotations

import json
import sys
import time
from pathlib import Path

from stator_core.model.formats import object_format
from stator_node.engine.object_store.object_encryption import encrypt_object

KEYS = {bytes(8): bytes(32)}


def main() -> None:
    count, raw, stored, seconds = 0, 0, 0, 0.0
    for path in map(Path, sys.argv[1:]):
        entries = list(object_format.read(path.name, path.read_bytes())[1])
        began = time.thread_time()
        content = object_format.encode(path.name, None, entries)
        stored += len(encrypt_object(path.name, content, KEYS))
        seconds += time.thread_time() - began
        count, raw = count + len(entries), raw + len(content)
    sums = {"raw": raw, "stored": stored, "microseconds": seconds * 1e6}
    print(json.dumps({name: each / count for name, each in sums.items()}))


if __name__ == "__main__":
    main()
