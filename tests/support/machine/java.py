"""Java programs of the tests, with the libraries that Maven fetches once.

Each is kept in the cache folder under the hash of its sources. Whoever has no Java or no Maven gets
`NoJava`, and the test is skipped with its text.
"""

from __future__ import annotations

import hashlib
import os
import shutil
import subprocess
from pathlib import Path

from support.blackbox import CACHE

# It lives for seconds: the second compiler and a parallel collector would only cost.
JAVA = ("java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC")
BUILD_SECONDS = 600.0


class NoJava(Exception):
    """There is no Java, or no Maven, on this machine."""


class BuildFailed(Exception):
    """The program could not be built; the text is that of the tool."""


def built_program(name: str, source: Path) -> Path:
    """Its folder. A pom.xml lies beside the source. Raises NoJava, BuildFailed."""
    for tool in ("java", "javac", "mvn"):
        if shutil.which(tool) is None:
            raise NoJava(
                f"{name} needs Java 25 and Maven: there is no `{tool}` on the "
                "path (apt-get install openjdk-25-jdk-headless maven)"
            )
    sources = [source.with_name("pom.xml"), source]
    digest = hashlib.sha256(b"".join(each.read_bytes() for each in sources)).hexdigest()[:16]
    built = CACHE / f"{name}-{digest}"
    if not built.exists():
        # Two test workers may build at once: each moves its own into place.
        own = built.with_name(f"{built.name}.{os.getpid()}")
        own.mkdir(parents=True)
        _build(*sources, own)
        try:
            own.rename(built)
        except OSError:  # The other one was first.
            shutil.rmtree(own)
    return built


def _build(project: Path, source: Path, folder: Path) -> None:
    goal = ["dependency:copy-dependencies", f"-DoutputDirectory={folder}"]
    _run(["mvn", "--quiet", "--batch-mode", "--file", str(project), *goal])
    _run(["javac", "--release=25", "-cp", f"{folder}/*", "-d", str(folder), str(source)])


def _run(command: list[str]) -> None:
    done = subprocess.run(
        command, capture_output=True, text=True, timeout=BUILD_SECONDS, check=False
    )
    if done.returncode != 0:
        raise BuildFailed(f"{command[0]}: {done.stdout}{done.stderr}")
