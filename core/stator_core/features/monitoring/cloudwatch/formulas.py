"""Parses a metric math expression into steps of a stack machine, operands before operators.

An operator is a call named by its sign. Invariant: nothing that runs a formula needs to recurse.
"""

from __future__ import annotations

import re
from math import isfinite
from typing import Final, NamedTuple

DEPTH_MAX: Final = 32
ARRAY: Final = "[]"
NEGATE: Final = "negate"
WORDS: Final = ("REPEAT", "LINEAR")  # FILL takes these as operands.
_TOKEN: Final = re.compile(
    r"""\s*((?:\d+\.?\d*|\.\d+)(?:[eE][-+]?\d+)?|\w+|"[^"]*"|'[^']*'|[<>=!]=|&&|\|\||\S)""",
    re.ASCII,
)
ID: Final = re.compile(r"[a-z][a-zA-Z0-9_]*")
_LEVELS: Final = ("OR", "AND", "== != < <= > >=", "+ -", "* /", NEGATE, "^")
_BINDS: Final = {sign: level for level, signs in enumerate(_LEVELS) for sign in signs.split()}
_SPELT: Final = {"&&": "AND", "||": "OR"}


class Reference(NamedTuple):
    id: str


class Call(NamedTuple):
    name: str
    operands: int


Step = float | str | Reference | Call


def parse(text: str) -> tuple[Step, ...]:
    """Return the steps of an expression. Raises ValueError."""
    parser = _Parser(text)
    parser.expression(0, 0)
    parser.expect("")
    return tuple(parser.steps)


class _Parser:
    def __init__(self, text: str) -> None:
        self.steps: list[Step] = []
        self._tokens = ["", *(_SPELT.get(it, it) for it in reversed(_TOKEN.findall(text.rstrip())))]

    def expression(self, binds: int, depth: int) -> None:
        """Parse up to the first operator whose precedence is below `binds`."""
        if depth > DEPTH_MAX:
            raise ValueError(f"it is nested more than {DEPTH_MAX} deep")
        self._operand(depth + 1)
        while (sign := self._tokens[-1]) != NEGATE and _BINDS.get(sign, -1) >= binds:
            self._tokens.pop()
            self.expression(_BINDS[sign] + (sign != "^"), depth + 1)
            self.steps.append(Call(sign, 2))

    def expect(self, token: str) -> None:
        if (found := self._tokens.pop()) != token:
            raise _unexpected(found)

    def _operand(self, depth: int) -> None:
        token = self._tokens.pop()
        if token == "-":
            self.expression(_BINDS[NEGATE], depth)
            self.steps.append(Call(NEGATE, 1))
        elif token == "(":
            self.expression(0, depth)
            self.expect(")")
        elif token == "[":
            self.steps.append(Call(ARRAY, self._operands("]", depth)))
        elif token in WORDS:
            self.steps.append(token)
        elif len(token) > 1 and token[0] in "\"'":
            self.steps.append(token[1:-1])
        elif ID.fullmatch(token):
            self.steps.append(Reference(token))
        elif token.isidentifier() and self._tokens[-1] == "(":
            self._tokens.pop()
            self.steps.append(Call(token, self._operands(")", depth)))
        elif re.fullmatch(r"\.?[0-9].*", token) and isfinite(float(token)):
            self.steps.append(float(token))
        else:
            raise _unexpected(token)

    def _operands(self, end: str, depth: int) -> int:
        count = 0
        while self._tokens[-1] != end:
            if count:
                self.expect(",")
            self.expression(0, depth)
            count += 1
        self._tokens.pop()
        return count


def _unexpected(token: str) -> ValueError:
    return ValueError(f"'{token[:100]}' is not expected here" if token else "it ends too soon")
