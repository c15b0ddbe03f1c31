"""A `kubectl` that says what it was told to say, and remembers how it was called.

Used by the tests beside it: a program of its own, as the plugin runs it. What it was not told of it
refuses, as the real one refuses what it does not know.
"""

from __future__ import annotations

import ast
import json
import marshal  # noqa: TID251  # The script starts faster without importing json.
import sys
from pathlib import Path
from typing import Any

# It does without `site` and `json`, whose imports would be most of each call.
PROGRAM = """\
#!{python} -IS
import sys, time
from marshal import load
told = load(open({told!r}, "rb"))
words = sys.argv[1:]
with open({calls!r}, "a") as calls:
    calls.write(ascii(words) + "\\n")
for beginning, answer in told:
    if [word for word in words if word in beginning] == beginning:
        if answer is None:
            time.sleep(600)
        sys.stdout.write(answer)
        if "port-forward" in words:  # It goes on until `break_off`.
            import os
            sys.stdout.flush()
            while os.path.exists({told!r}):
                time.sleep(0.05)
            sys.exit(1)
        sys.exit(0)
sys.stderr.write("refused: " + " ".join(words) + "\\n")
sys.exit(1)
"""


class ScriptedKubectl:
    """`tell` it what to answer to a call that has all these words, in order. None: it hangs."""

    def __init__(self, folder: Path) -> None:
        self._told = folder / "told"
        self._calls = folder / "calls"
        self._calls.touch()
        self.program = folder / "kubectl"
        text = PROGRAM.format(python=sys.executable, told=f"{self._told}", calls=f"{self._calls}")
        self.program.write_text(text)
        self.program.chmod(0o755)
        self._answers: list[tuple[list[str], str | None]] = []
        self._told.write_bytes(marshal.dumps([]))

    def tell(self, words: list[str], answer: str | None) -> None:
        self._answers.append((words, answer))
        self._told.write_bytes(marshal.dumps(self._answers))

    def tell_items(self, kinds: str, *items: Any) -> None:
        self.tell(["get", kinds], json.dumps({"items": items}))

    def break_off(self) -> None:
        self._told.unlink()

    def calls(self) -> list[list[str]]:
        return [ast.literal_eval(line) for line in self._calls.read_text().splitlines()]
