"""Everything that the tests take from a registry, had ahead: a cluster's network reaches none.

A `Cluster` calls `fetch_all` before it makes its network. Run as a module, this is
`make kubernetes-programs`, which builds the images of the project and its latest release as well.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial

from cluster import porcupine_checker
from testbed.foreign_definitions import definitions_folder
from testbed.image_store import image_store
from testbed.programs import PROGRAMS, Missing, program

AT_ONCE = 4


def fetch_all(*more: Callable[[], object]) -> None:
    """Have every program and definition in the cache. Raises Missing, when all were tried."""
    steps = [*more, *(partial(program, name) for name in PROGRAMS), definitions_folder, _porcupine]
    with ThreadPoolExecutor(AT_ONCE) as threads:
        for step in [threads.submit(step) for step in steps]:
            step.result()


def _porcupine() -> None:
    try:
        porcupine_checker.program()
    except porcupine_checker.NoGo as reason:
        raise Missing(str(reason)) from reason


def _images() -> None:
    if os.geteuid() != 0:
        raise Missing("images are built by root only")
    image_store()


if __name__ == "__main__":
    try:
        fetch_all(_images)
    except Missing as missing:
        print(f"Not all tests of Kubernetes can run here: {missing}", file=sys.stderr)
        sys.exit(os.environ.get("STATOR_KUBERNETES") == "required")
