"""What `stator status` has found, as text for one screen and as JSON. Pure.

Invariant: a server is called well only if every part has answered.
"""

from __future__ import annotations

import textwrap
from collections.abc import Iterable, Iterator
from dataclasses import asdict, dataclass, replace
from enum import Enum
from typing import Final

from stator_core.json_types import Json
from stator_node.printing import printable

WIDTH: Final = 100
SCREEN_LINES: Final = 40
DETAILS_SHOWN: Final = 3
EVENTS_SHOWN: Final = 5
DETAIL_CHARACTERS: Final = 280
EXIT_CODES: Final = {"well": 0, "not well": 1, "unknown": 3}  # 2 is for wrong arguments.


class Kind(Enum):
    """The kinds of finding, in the order in which they are shown."""

    PROBLEM = "problem"  # Something is wrong.
    MISSING = "missing"  # A part gave no answer, so something may be wrong.
    NOTE = "note"  # Nothing is wrong, but something is under way or waits for a person.


@dataclass(frozen=True, slots=True)
class Finding:
    """`details` has a sentence for each place where it occurs. `manual` is a page's path."""

    kind: Kind
    name: str
    details: tuple[str, ...]
    remedy: str
    manual: str


@dataclass(frozen=True, slots=True)
class Event:
    """Something of the last hour. It may be over, so it has no bearing on health."""

    name: str
    detail: str
    seconds_ago: int  # since it was last seen


@dataclass(frozen=True, slots=True)
class Lack:
    """Something that production needs. It is advice, and has no bearing on health."""

    name: str
    text: str
    manual: str


@dataclass(frozen=True, slots=True)
class Verdict:
    """`parts` has one line for each part that has answered."""

    server: str
    parts: dict[str, str]
    findings: tuple[Finding, ...]
    last_hour: tuple[Event, ...] = ()  # the latest first
    lacks: tuple[Lack, ...] = ()

    @classmethod
    def of(cls, server: str, parts: dict[str, str], findings: Iterable[Finding]) -> Verdict:
        """Join the findings of one name, and put the worst kind first."""
        by_name: dict[str, Finding] = {}
        for each in findings:
            known = by_name.get(each.name, each)
            details = tuple(dict.fromkeys((*known.details, *each.details)))
            by_name[each.name] = replace(known, details=details)
        ordered = sorted(by_name.values(), key=lambda each: list(Kind).index(each.kind))
        return cls(server, parts, tuple(ordered))

    @classmethod
    def from_json(cls, told: Json) -> Verdict:
        """Raises KeyError, TypeError or ValueError if `to_json` has not made it."""
        findings = (
            Finding(Kind(it["kind"]), it["name"], tuple(it["details"]), it["remedy"], it["manual"])
            for it in told["findings"]
        )
        last_hour = tuple(Event(**event) for event in told["last_hour"])
        lacks = tuple(Lack(**lack) for lack in told["lacks"])
        return cls(told["server"], dict(told["parts"]), tuple(findings), last_hour, lacks)

    @property
    def health(self) -> str:
        """A known problem weighs more than a missing answer."""
        kinds = {each.kind for each in self.findings}
        if Kind.PROBLEM in kinds:
            return "not well"
        return "unknown" if Kind.MISSING in kinds else "well"

    def to_json(self) -> Json:
        findings = [
            {
                "kind": each.kind.value,
                "name": each.name,
                "details": list(each.details),
                "remedy": each.remedy,
                "manual": each.manual,
            }
            for each in self.findings
        ]
        return {
            "health": self.health,
            "server": self.server,
            "parts": self.parts,
            "findings": findings,
            "last_hour": [asdict(event) for event in self.last_hour],
            "lacks": [asdict(lack) for lack in self.lacks],
        }

    def to_text(self) -> str:
        """Findings that do not fit the screen are only named, and advice gives way to them."""
        lines, hour = [self._headline()], list(self._hour_lines())
        if self.parts:
            lines += ["", *(f"  {name:<9} {line}" for name, line in self.parts.items())]
        for number, finding in enumerate(self.findings):
            block = ["", *_lines_of(finding)]
            if len(lines) + len(block) + len(hour) > SCREEN_LINES - 4:
                names = ", ".join(each.name for each in self.findings[number:])
                lines += ["", *_wrapped("", f"--output json also has the advice for: {names}.")]
                break
            lines += block
        lines += hour
        advice = [f"  {lack.text:<33} {lack.manual}" for lack in self.lacks]
        if advice and len(lines) + len(advice) + 2 <= SCREEN_LINES:
            lines += ["", "For production, it lacks:", *advice]
        return "".join(f"{printable(line)}\n" for line in lines)

    def _hour_lines(self) -> Iterator[str]:
        if self.last_hour:
            yield from ("", "In the last hour:")
        for event in self.last_hour[:EVENTS_SHOWN]:
            minutes = event.seconds_ago // 60
            when = f"{minutes} min ago" if minutes else "just now"
            yield from _wrapped(f"  {when:<11}", printable(f"{event.name}: {event.detail}"))
        if (more := len(self.last_hour) - EVENTS_SHOWN) > 0:
            yield f"  and {more:,} more"

    def _headline(self) -> str:
        if self.health == "unknown":
            return f"It is UNKNOWN whether {self.server} is well."
        state = "well" if self.health == "well" else "NOT WELL"
        return f"{self.server[:1].upper()}{self.server[1:]} is {state}."


def _lines_of(finding: Finding) -> Iterator[str]:
    yield f"{finding.kind.name}: {finding.name}"
    for detail in finding.details[:DETAILS_SHOWN]:
        shown = printable(detail)
        if len(shown) > DETAIL_CHARACTERS:
            shown = f"{shown[:DETAIL_CHARACTERS]}..."
        yield from _wrapped("  - ", shown)
    if (more := len(finding.details) - DETAILS_SHOWN) > 0:
        yield f"  - and {more:,} more"
    yield from _wrapped("  Do:  ", finding.remedy)
    yield f"  See: {finding.manual}"


def _wrapped(label: str, text: str) -> list[str]:
    indent = " " * len(label)
    return textwrap.wrap(
        text, WIDTH, initial_indent=label, subsequent_indent=indent, break_on_hyphens=False
    )
