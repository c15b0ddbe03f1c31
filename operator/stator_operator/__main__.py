"""`stator-operator` and `python -m stator_operator`: from the command line to the wiring."""

from __future__ import annotations

import gc
import logging
import os
import sys
from importlib.util import find_spec

# What the extra `operator` of `pyproject.toml` brings.
EXTRA_MODULES = ("aiohttp", "cryptography", "kopf", "kubernetes", "yaml")


def main() -> None:
    """Run the operator, and exit with its code."""
    missing = [name for name in EXTRA_MODULES if find_spec(name) is None]
    if missing:
        sys.exit(
            f"stator-operator needs {', '.join(missing)}: install Stator as before, with its extra"
            " stator[operator]; in a checkout: pip install '.[operator]'"
        )
    gc.disable()  # What is imported stays to the end: the collector need never look at it.
    from stator_operator.operator_process import run
    from stator_operator.operator_settings import parse

    gc.freeze()
    gc.enable()
    logging.basicConfig(
        level=logging.INFO, format="%(asctime)s %(levelname)s %(name)s: %(message)s"
    )
    # kopf does only what `watches.py` has it do, so its own log is only for debugging.
    logging.getLogger("kopf").setLevel(logging.WARNING)
    sys.exit(run(parse(sys.argv[1:], os.environ)))


if __name__ == "__main__":
    main()
