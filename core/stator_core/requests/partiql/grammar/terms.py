"""From tokens to terms: paths, literals, calls and operators.

Used by `parser.py`, which reads the clauses around them. A rule that needs an inner term yields
the strength that its operators must exceed and is sent that term. So the rules read like recursive
descent, and a thousand parentheses use none of Python's stack.
"""

from __future__ import annotations

from collections.abc import Generator
from typing import Final

from stator_core.errors import ValidationException
from stator_core.limits import STATEMENT_NESTING_LEVELS_MAX
from stator_core.model.expressions.syntax import Element
from stator_core.requests.partiql.grammar.tokens import (
    END,
    ION,
    KEYWORDS,
    NAME,
    NUMBER,
    OPERATOR_WORDS,
    QUOTED,
    STRING,
    Token,
    integer,
    malformed,
    tokenize,
)
from stator_core.requests.partiql.grammar.tree import Kind, Term, unsupported

Rule = Generator[int, Term, Term]

NAMES: Final = (NAME, QUOTED)
LEFT_OVER: Final = "Unexpected token after expression"
NO_CHANGE: Final = "Expected data manipulation"
TOO_DEEP: Final = "Nesting Levels have exceeded supported limits"
EMPTY_NAME: Final = "Path component cannot be an empty string"
# The types of IS, with their codes in attribute values.
TYPES: Final = {
    "MISSING": "", "NULL": "NULL", "BOOL": "BOOL", "BOOLEAN": "BOOL", "BLOB": "B", "STRING": "S",
    "NUMERIC": "N", "STRUCT": "M", "TUPLE": "M", "LIST": "L",
}  # fmt: skip
OTHER_TYPES: Final = {
    "SMALLINT": "Smallint", "INT2": "Smallint", "INTEGER2": "Smallint", "INT": "Integer",
    "INTEGER": "Integer", "INT4": "Integer4", "INTEGER4": "Integer4", "INT8": "Integer8",
    "INTEGER8": "Integer8", "BIGINT": "Integer8", "FLOAT": "Float", "REAL": "Real",
    "DOUBLE": "DoublePrecision", "DECIMAL": "Decimal", "DEC": "Decimal", "TIMESTAMP": "Timestamp",
    "DATE": "Date", "TIME": "Time", "CHAR": "Character", "CHARACTER": "Character",
    "VARCHAR": "CharacterVarying", "SYMBOL": "Symbol", "CLOB": "Clob", "SEXP": "Sexp", "BAG": "Bag",
    "ANY": "Any",
}  # fmt: skip
_ANY, _NOT, _SIGN = 0, 3, 8
_STRENGTHS: Final = {
    "OR": 1, "AND": 2, "=": 4, "<>": 4, "IS": 4, "IN": 4,
    "<": 5, "<=": 5, ">": 5, ">=": 5, "BETWEEN": 5, "+": 6, "-": 6, "*": 7, "/": 7, "%": 7,
}  # fmt: skip
_FUNCTIONS: Final = frozenset((
    NAME, "SIZE", "EXISTS", "COUNT", "AVG", "MIN", "MAX", "SUM", "UPPER", "LOWER", "TRIM", "NULLIF",
    "COALESCE", "SUBSTRING", "CHAR_LENGTH", "CHARACTER_LENGTH", "OCTET_LENGTH", "BIT_LENGTH",
))  # fmt: skip
_CALLED: Final = {
    "(": "LEFT_PAREN", ")": "RIGHT_PAREN", "]": "RIGHT_BRACKET", "}": "RIGHT_CURLY",
    ">>": "RIGHT_DOUBLE_ANGLE_BRACKET", ":": "COLON", "*": "STAR",
}  # fmt: skip
_COLLECTIONS: Final = {"[": (Kind.LIST, "]"), "{": (Kind.MAP, "}"), "<<": (Kind.SET, ">>")}


class Reader:
    """A position in the tokens of one statement. Every method raises ValidationException."""

    def __init__(self, text: str) -> None:
        self._unread = tokenize(text)[::-1]
        self.token = self._unread.pop()
        self.parameters = 0

    def advance(self) -> Token:
        """Take the current token. The end stays."""
        taken = self.token
        if self._unread:
            self.token = self._unread.pop()
        return taken

    def ahead(self, steps: int = 1) -> str:
        """Return the kind of a later token."""
        return self._unread[-steps].kind if steps <= len(self._unread) else END

    def take(self, *kinds: str) -> Token | None:
        """Take and return the current token if it is of one of these kinds, or else None."""
        return self.advance() if self.token.kind in kinds else None

    def expect(self, kind: str, problem: str = "") -> None:
        if not self.take(kind):
            raise malformed(problem or "Expected " + _CALLED.get(kind, f"{kind} keyword"))

    def term(self, strength: int = _ANY) -> Term:
        """Read the next term, as far as its operators are stronger than `strength`."""
        rules = [self._term(strength)]
        inner: Term | None = None
        while True:
            try:
                asked = next(rules[-1]) if inner is None else rules[-1].send(inner)
            except StopIteration as ended:
                whole: Term = ended.value
                rules.pop()
                if not rules:
                    return whole
                inner = whole
            else:
                if len(rules) > STATEMENT_NESTING_LEVELS_MAX:
                    raise ValidationException(TOO_DEEP + self.token.place())
                rules.append(self._term(asked))
                inner = None

    def operand(self) -> Term:
        """Read the next term, without any operator behind it."""
        return self.term(_SIGN)

    def path(self) -> Term:
        """Read a name with the steps behind it."""
        first = self.take(*NAMES)
        if first is None:
            raise malformed("Expected identifier for simple path")
        elements: list[Element] = [first.text]
        refusal = ""
        while step := self.take(".", "["):
            if name := (self.take(*NAMES) if step.kind == "." else self.take(STRING)):
                elements.append(name.text)
            elif step.kind == ".":
                raise malformed("Invalid path dot component")
            else:
                fault = self._index(elements)
                refusal = refusal or fault
            if step.kind == "[":
                self.expect("]")
        if refusal or "" in elements:
            return unsupported(first, refusal or EMPTY_NAME)
        return Term(Kind.PATH, first, elements=tuple(elements))

    def _index(self, elements: list[Element]) -> str:
        """Append the index of a list, or say what is wrong with it."""
        sign = "-" if self.take("-") else ""
        token = self.advance()
        if token.kind != NUMBER or not token.text.isdigit():
            return "Unexpected path component" + token.place()
        index = integer(sign + token.text)
        if index is None or index < 0:
            shown = f"[{sign}{token.text}]{token.place()}"
            return f"List index is not within the allowable range; index: {shown}"
        elements.append(index)
        return ""

    def _term(self, strength: int) -> Rule:
        left = yield from self._first()
        while True:
            negated = self.token.kind == "NOT" and self.ahead() in ("IN", "BETWEEN")
            operator = self.ahead() if negated else self.token.kind
            if _STRENGTHS.get(operator, _ANY) <= strength:
                return left
            self.take("NOT")
            self.advance()
            if operator == "IS":
                negated = self.take("NOT") is not None
                left = Term(Kind.IS, left.token, self._type(), [left])
            else:
                others = yield from self._right_of(operator)
                left = Term(Kind.OPERATOR, left.token, operator, [left, *others])
            if negated:
                left = Term(Kind.OPERATOR, left.token, "NOT", [left])

    def _right_of(self, operator: str) -> Generator[int, Term, list[Term]]:
        token, strength = self.token, _STRENGTHS[operator]
        if token.kind == END:
            raise malformed("Missing right-hand side expression of infix operator")
        if operator == "IN" and self.take("(", "["):
            if self.token.kind in (")", "]"):
                raise self._unexpected()
            return (yield from self._listed(")" if token.kind == "(" else "]"))
        right = yield strength
        if operator == "IN":
            return [unsupported(token, "IN must be followed by a list of values" + token.place())]
        if operator != "BETWEEN":
            return [right]
        self.expect("AND")
        if self.token.kind == END:
            raise malformed("Expected expression after AND")
        return [right, (yield strength)]

    def _type(self) -> str:
        name = self.advance().kind
        if name not in TYPES and name not in OTHER_TYPES:
            raise malformed("Expected type name")
        if name == "DOUBLE":
            self.expect("PRECISION")
        elif name == "CHARACTER" and self.take("VARYING"):
            name = "VARCHAR"
        if name in OTHER_TYPES and self.take("("):
            self._skip_to_parenthesis()
            self.expect(")")
        return name

    def _first(self) -> Rule:
        """Read what a term begins with."""
        token, kind = self.token, self.token.kind
        if kind in _FUNCTIONS and self.ahead() == "(":
            self.advance()
            self.advance()
            if kind == "COUNT":
                self.take("*", "DISTINCT")
            return Term(Kind.CALL, token, token.text.lower(), (yield from self._listed(")")))
        if kind in NAMES:
            return self.path()
        if self.take(STRING, NUMBER, "TRUE", "FALSE", "NULL"):
            return Term(Kind.SCALAR, token, token.text)
        if self.take("?"):
            self.parameters += 1
            return Term(Kind.PARAMETER, token, str(self.parameters - 1))
        if self.take("("):
            inner = self._subquery() or (yield _ANY)
            self.expect(")")
            return inner
        if self.take(*_COLLECTIONS):
            collection, closing = _COLLECTIONS[kind]
            return Term(collection, token, parts=(yield from self._listed(closing)))
        if self.take("+", "-"):
            if number := self.take(NUMBER):
                return Term(Kind.SCALAR, number, kind + number.text)
            return Term(Kind.OPERATOR, token, kind, [(yield _SIGN)])
        if self.take("NOT"):
            return Term(Kind.OPERATOR, token, kind, [(yield _NOT)])
        if self.take("MISSING"):
            return Term(Kind.MISSING, token)
        if self.take(ION):
            return unsupported(token, f"Ion Literals are not supported: {token.text}")
        if kind == "CASE" and self.ahead() not in _STRENGTHS:
            return (yield from self._case())
        raise self._unexpected()

    def _listed(self, closing: str) -> Generator[int, Term, list[Term]]:
        """Read terms with commas between them, and the closing bracket."""
        parts: list[Term] = []
        while self.take(",") if parts else self.token.kind != closing:
            parts.append((closing == ")" and self._subquery()) or (yield _ANY))
            if closing == "}":
                self.expect(":")
                parts.append((yield _ANY))
        self.expect(closing)
        return parts

    def _subquery(self) -> Term | None:
        token = self.take("SELECT")
        if token is None:
            return None
        self._skip_to_parenthesis()
        return unsupported(token, "Unsupported token in expression: SELECT" + token.place())

    def _skip_to_parenthesis(self) -> None:
        depth = 0
        while self.token.kind != END and (depth or self.token.kind != ")"):
            depth += {"(": 1, ")": -1}.get(self.advance().kind, 0)

    def _case(self) -> Rule:
        token = self.advance()
        kind = Kind.SEARCHED_CASE if self.token.kind == "WHEN" else Kind.SIMPLE_CASE
        if kind is Kind.SIMPLE_CASE:
            yield _ANY
        while self.take("WHEN"):
            yield _ANY
            self.expect("THEN")
            yield _ANY
        if self.take("ELSE"):
            yield _ANY
        self.expect("END")
        return Term(kind, token)

    def _unexpected(self) -> ValidationException:
        kind = self.token.kind
        if kind == "FROM" and self.ahead() in NAMES:
            return malformed(NO_CHANGE)
        if kind in KEYWORDS:
            return malformed("Unexpected keyword")
        is_operator = kind in OPERATOR_WORDS or kind in _STRENGTHS
        return malformed("Unexpected operator" if is_operator else "Unexpected term")
