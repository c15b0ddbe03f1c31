"""`python -m releasing DIRECTORY`: builds the files of a release, and prints their names."""

from __future__ import annotations

import argparse
import shutil
import sys
from pathlib import Path
from subprocess import CalledProcessError

from releasing import artifacts


def main() -> None:
    parser = argparse.ArgumentParser("make release", description="Build the files of a release.")
    parser.add_argument("directory", type=Path, help="where to put them; earlier ones are removed")
    parser.add_argument("--image", help="the repository of the image that the chart installs")
    parser.add_argument("--runbooks", help="the URL of the playbook, which alerts link to")
    parser.add_argument("--no-compiled", action="store_true", help="leave the compiled wheel out")
    options = parser.parse_args()
    if (helm := shutil.which("helm")) is None:
        sys.exit("make release needs Helm 3 or 4 on the PATH, to package the chart")
    into = options.directory.resolve()
    given = {"repository": options.image, "runbookUrl": options.runbooks}
    defaults = {name: value for name, value in given.items() if value is not None}
    try:
        artifacts.build_all(into, helm, defaults, is_compiled=not options.no_compiled)
    except CalledProcessError as error:
        sys.exit(f"make release: this has failed: {' '.join(map(str, error.cmd))}")
    print(*sorted(str(options.directory / each.name) for each in into.iterdir()), sep="\n")


if __name__ == "__main__":
    main()
