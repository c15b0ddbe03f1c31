"""Shows how far a job is: as a bar that a terminal draws over, or elsewhere as lines."""

from __future__ import annotations

import shutil
import sys
from collections import deque
from collections.abc import Callable

from stator_core.json_types import Json
from stator_node.printing import size

BAR_CHARACTERS = 20
RATE_SECONDS = 30.0  # the rate is of so long
CLEAR_LINE = "\r\x1b[K"


class StatusLine:
    """Standard error. `now` gives seconds."""

    def __init__(self, now: Callable[[], float]) -> None:
        self.is_terminal = sys.stderr.isatty()
        self._now = now
        self._said = ""
        self._is_drawn = False
        self.begin()

    def begin(self) -> None:
        """Another job."""
        self._sizes: deque[tuple[float, int]] = deque()  # when, and its bytes then
        self._percents: list[tuple[float, float]] = []  # when each was first seen

    def say(self, text: str) -> None:
        """A line that stays, unless it was the last."""
        self.clear()
        if text != self._said:
            print(f"stator: {text}", file=sys.stderr)
        self._said = text

    def clear(self) -> None:
        if self._is_drawn:
            print(CLEAR_LINE, end="", file=sys.stderr, flush=True)
        self._is_drawn = False

    def show(self, job: Json) -> None:
        """One without `Percent` has only its `Message`."""
        if "Percent" not in job:
            self.say(job["Message"])
            return
        text = progress_text(job, *self._outlook(job))
        if not self.is_terminal:
            self.say(text)
            return
        filled = int(job["Percent"]) * BAR_CHARACTERS // 100
        line = f"[{'#' * filled:.<{BAR_CHARACTERS}}] {text}"
        width = shutil.get_terminal_size().columns - 1
        if len(line) > width and job.get("Message"):  # Why it waits must be read whole.
            self.say(job["Message"])
        print(CLEAR_LINE + line[:width], end="", file=sys.stderr, flush=True)
        self._is_drawn = True

    def _outlook(self, job: Json) -> list[str]:
        """The rate and the time left, once they are known and while it moves."""
        now, sizes, percents = self._now(), self._sizes, self._percents
        if sizes and job["Bytes"] < sizes[-1][1]:  # It has begun again.
            sizes.clear()
            percents.clear()
        sizes.append((now, job["Bytes"]))
        while len(sizes) > 2 and now - sizes[1][0] >= RATE_SECONDS:
            sizes.popleft()
        if not percents or job["Percent"] > percents[-1][1]:
            percents.append((now, job["Percent"]))
        if not (now > sizes[0][0] and job["Bytes"] > sizes[0][1]):
            return []
        outlook = [f"{size(int((job['Bytes'] - sizes[0][1]) / (now - sizes[0][0])))}/s"]
        (began, first), (changed, last) = percents[-10:][0], percents[-1]
        if last > first:
            each = (changed - began) / (last - first)
            outlook.append(f"{duration((100 - last) * each - min(each, now - changed))} left")
        return outlook


def progress_text(job: Json, *more: str) -> str:
    parts = [f"{job['Percent']:.0f}%", f"{job['Items']:,} items", size(job["Bytes"])]
    if tables := job.get("Tables"):
        finished = sum(each["Status"] == "COMPLETED" for each in tables)
        parts.append(f"{finished} of {len(tables)} tables")
    done = ", ".join([*parts, *more])
    return f"{done}: {job['Message']}" if job.get("Message") else done


def duration(seconds: float) -> str:
    minutes, rest = divmod(round(seconds), 60)
    hours, minutes = divmod(minutes, 60)
    return f"{hours} h {minutes} min" if hours else f"{minutes}:{rest:02}"
