"""`python -m compiling DIRECTORY`: the compiled build of this tree, to put on PYTHONPATH."""

from __future__ import annotations

import argparse
from pathlib import Path

from compiling import install


def main() -> None:
    parser = argparse.ArgumentParser("python -m compiling", description="Make the compiled build.")
    parser.add_argument("directory", type=Path, help="it is replaced if the source has changed")
    install.update(Path(__file__).resolve().parent.parent, parser.parse_args().directory.absolute())


if __name__ == "__main__":
    main()
