"""The entry point of `stator` and `python -m stator_node`."""

from __future__ import annotations

import gc
import logging
import os
import sys

from stator_node import build
from stator_node.printing import LOG_FORMAT, escape_what_cannot_be_printed

# Imports make many objects and no garbage. Collecting among them would be a tenth of a start.
OBJECTS_BETWEEN_COLLECTIONS = 50_000


def main() -> None:
    """Run the command that the command line names; exits with its code."""
    os.umask(0o077)  # Nearly every file holds items or secrets, and RocksDB takes no mode.
    gc.set_threshold(OBJECTS_BETWEEN_COLLECTIONS)
    logging.basicConfig(level=logging.INFO, format=LOG_FORMAT)
    escape_what_cannot_be_printed()
    build.refuse_if_stale()
    gc.disable()
    from stator_node.cli import commands

    gc.freeze()  # Modules stay to the end, so no later collection needs to look at them.
    gc.enable()
    sys.exit(commands.run(sys.argv[1:]))


if __name__ == "__main__":
    main()
