"""What all evidence has in common.

Evidence is a person's request, or the present word of those who hold the data. A missing record,
a timeout and an error's text are none, nor is state that may have been rewound.

Each kind is a frozen subclass. Only its own module constructs it, in a function that checks the
facts and returns None if they do not suffice. `tests/test_deletions.py` enforces that.
"""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Evidence:
    @property
    def reason(self) -> str:
        """A clause for logs and the audit, such as "its period is over"."""
        raise NotImplementedError


class NoEvidence(AssertionError):
    """A bug has tried to destroy something without evidence for it. Nothing was destroyed."""
