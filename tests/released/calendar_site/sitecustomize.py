"""Sets the date of a Python process that has this folder on its path: see `deployments.Calendar`.

`--test-clock` will not do: it only goes forward, and a stream is trimmed before it can be moved.
"""

import os
import struct
import time

if path := os.environ.get("STATOR_TEST_CALENDAR"):
    _file, _real = os.open(path, os.O_RDONLY), time.time
    time.time = lambda: _real() + struct.unpack("d", os.pread(_file, 8, 0))[0]
