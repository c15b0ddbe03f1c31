"""The Kinesis Client Library with its adapter for DynamoDB Streams, as a process of its own.

AWS's own consumer, in Java, as it was and as it is: what runs on DynamoDB must run here. For each
version there is a program beside this file.
"""

from __future__ import annotations

import subprocess
import threading
from dataclasses import dataclass
from pathlib import Path

from support.machine.java import JAVA, built_program

SOURCES = Path(__file__).resolve().parent / "kinesis_client"
VERSIONS = ("version1", "version3")  # of the library
PROGRAM = "StreamFollower"
STOP_SECONDS = 90.0


def program(version: str) -> Path:
    """The folder of a built program. Raises NoJava, BuildFailed."""
    return built_program("kinesis-client", SOURCES / version / f"{PROGRAM}.java")


@dataclass(frozen=True, slots=True)
class Record:
    """A change as the library handed it on. `count` is the number that the item has since."""

    shard: str
    number: str
    event: str
    key: str
    count: int


class Follower:
    """A running consumer. `lines` is what it has said so far."""

    def __init__(self, version: str, url: str, arn: str, folder: Path) -> None:
        """An application has its places in tables: of one version, each goes on for the last."""
        built, application = program(version), f"follower-{version}"
        self.lines: list[str] = []
        self.log = folder / f"{application}.log"
        with self.log.open("ab") as log:
            self._process = subprocess.Popen(
                [*JAVA, "-cp", f"{built}:{built}/*", PROGRAM, url, arn, application],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=log,
                text=True,
            )
        self._reading = threading.Thread(target=self._read)
        self._reading.start()

    def _read(self) -> None:
        assert self._process.stdout is not None
        for line in self._process.stdout:
            self.lines.append(line.strip())

    @property
    def records(self) -> list[Record]:
        words = [line.split(" ") for line in self.lines if line.startswith("record ")]
        return [Record(*each[1:5], count=int(each[5])) for each in words]

    def stop(self) -> int:
        """Have it checkpoint and end. Returns its exit code."""
        assert self._process.stdin is not None
        self._process.stdin.close()
        return self._ended()

    def kill(self) -> None:
        """kill -9; nothing of a process that has ended."""
        self._process.kill()
        self._ended()

    def _ended(self) -> int:
        process = self._process
        try:
            return process.wait(STOP_SECONDS)
        finally:
            process.kill()
            self._reading.join()
            for pipe in (process.stdin, process.stdout):
                if pipe is not None:
                    pipe.close()
