"""Kills its process before a write of a migration, unless STATOR_TEST_KILLS lists that write.

It adds the write to that file first, so each start gets one write further.
"""

import os
import runpy
import signal
import sys
from pathlib import Path

from stator_node.migrations import control_records

runpy.run_path(str(Path(__file__).parents[1] / "calendar_site" / "sitecustomize.py"))
KILLS = Path(os.environ["STATOR_TEST_KILLS"])


def kill_once(write):
    if write not in KILLS.read_text().splitlines():
        with KILLS.open("a") as kills:
            kills.write(write + "\n")
        os.kill(os.getpid(), signal.SIGKILL)


def before_rename(event, arguments):
    if event == "os.rename" and Path(arguments[1]).name in ("FORMAT", "NODE"):
        kill_once(f"{arguments[1]} {Path(arguments[0]).read_text().strip()}")


def record(store, steps, record=control_records._record, **named):
    if named:  # Else the store is new.
        kill_once(f"control store: {steps[-1]}")
    record(store, steps, **named)


sys.addaudithook(before_rename)
control_records._record = record
