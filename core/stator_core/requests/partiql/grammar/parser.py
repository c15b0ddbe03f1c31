"""From the text of a statement to its clauses.

Out: a `Parsed`, or the refusal of a malformed statement. What reads well but is not supported is
only noted here, because a fault of grammar behind it goes first. `support.py` comes next.
"""

from __future__ import annotations

from typing import Final

from stator_core.requests.partiql.grammar.terms import LEFT_OVER, NAMES, NO_CHANGE, Reader
from stator_core.requests.partiql.grammar.tokens import END, Token, malformed
from stator_core.requests.partiql.grammar.tree import Kind, Parsed, Term, unsupported

ONLY_IN_TRANSACTIONS: Final = "EXISTS can only be used in ExecuteTransaction write requests."
ONE_TABLE: Final = "Only select from a single table or index is supported."
_JOINS: Final = (",", "JOIN", "INNER", "LEFT", "RIGHT", "FULL", "OUTER", "CROSS")


def parse(text: str) -> Parsed:
    """Parse a statement. Raises ValidationException."""
    return _Parser(text).statement()


class _Parser(Reader):
    def __init__(self, text: str) -> None:
        super().__init__(text)
        self._parsed = Parsed()

    def statement(self) -> Parsed:
        first = self.token
        match first.kind:
            case "SELECT":
                self._select()
            case "INSERT":
                self._insert()
            case "UPDATE" | "FROM":
                self._update()
            case "DELETE":
                self._delete()
            case "EXISTS" if (self.ahead(), self.ahead(2)) == ("(", "SELECT"):
                self.advance()
                self.advance()
                self._select()
                self.expect(")")
            case _:
                self._refuse(first, self._other())
        if self.take(";"):
            self.expect(END, "Unexpected token after semicolon. (Only one query is allowed.)")
        self.expect(END, LEFT_OVER)
        self._parsed.verb = "UPDATE" if first.kind == "FROM" else first.kind
        self._parsed.parameters = self.parameters
        return self._parsed

    def _refuse(self, token: Token, refusal: str) -> None:
        self._parsed.unsupported.append(unsupported(token, refusal))

    def _other(self) -> str:
        """Read what is no statement of DynamoDB's, and say why it is refused."""
        if self.token.kind in ("SET", "REMOVE"):
            self._changes()
            return ONE_TABLE
        if self.ahead() == "TABLE" and (verb := self.take("DROP", "CREATE")):
            self.advance()
            self.path()
            return f"Unsupported operation: {verb.kind.title()}Table"
        term = self.term()
        if term.kind is Kind.UNSUPPORTED:
            return term.text
        if term.kind in (Kind.OPERATOR, Kind.CALL):
            return ONLY_IN_TRANSACTIONS
        return f"Unsupported operation: {'Id' if len(term.elements) == 1 else term.kind.value}"

    def _select(self) -> None:
        self.advance()
        if self.token.kind == "DISTINCT":
            raise malformed(LEFT_OVER)
        if not self.take("*"):
            self._select_list()
        self.expect("FROM", "Expected FROM after SELECT list")
        self._target(self.operand())
        while join := self.take(*_JOINS):
            self._refuse(join, ONE_TABLE)
            if self.token.kind not in _JOINS:
                self.operand()
                self._alias()
                if self.take("ON"):
                    self.term()
        self._where()
        self._unsupported_clauses("GROUP", "HAVING")
        if self.take("ORDER"):
            self._order()
        self._unsupported_clauses("LIMIT", "OFFSET")

    def _select_list(self) -> None:
        selected = self._parsed.selected
        while not selected or self.take(","):
            if self.token.kind == "FROM":
                raise malformed(
                    "Expected identifier or an expression but found unexpected keyword 'from' in "
                    "a select list."
                )
            selected.append(self.term())
            self._alias()

    def _order(self) -> None:
        self.expect("BY", "Expected BY after ORDER")
        order = self._parsed.order
        while not order or self.take(","):
            order.append((self.term(), self.token.kind == "DESC"))
            self.take("ASC", "DESC")
            if self.take("NULLS") and not self.take("FIRST", "LAST"):
                raise malformed("Expected FIRST or LAST after NULLS")

    def _unsupported_clauses(self, *words: str) -> None:
        for word in words:
            if self.take(word):
                clause = "GROUP BY" if word == "GROUP" and self.take("BY") else word
                token = self.term().token
                self._refuse(token, f"Unsupported clause: {clause}{token.place()}")
                while self.take(","):
                    self.term()

    def _insert(self) -> None:
        self.advance()
        self.expect("INTO", "Unexpected keyword")
        target = self.path()
        if self.token.kind in ("AS", *NAMES):
            raise malformed(LEFT_OVER)
        if len(target.elements) > 1:
            self._refuse(
                target.token,
                "FROM clause may only contain a single table name in data manipulation statements"
                + target.token.place(),
            )
        self._target(target)
        if self.take("VALUES"):
            self.expect("(", "Expected LEFT_PAREN for row value constructor")
            raise malformed("Expected VALUE keyword")
        self.expect("VALUE", "Unexpected term")
        self._parsed.item = self.term()
        if token := self._returning():
            self._refuse(token, "RETURNING is not supported in INSERT")

    def _update(self) -> None:
        where_first = self.advance().kind == "FROM"
        self._target(self.path())
        if where_first:
            self._where()
        self._changes()
        if not where_first:
            self._where()
        self._returning()

    def _changes(self) -> None:
        changes = self._parsed.changes
        while clause := self.take("SET", "REMOVE"):
            if clause.kind == "REMOVE":
                changes.append((self.path(), None))
                continue
            while True:
                target = self.path()
                self.expect("=", "Expected '='")
                changes.append((target, self.term()))
                if not self.take(","):
                    break
        if not changes:
            raise malformed(NO_CHANGE)

    def _delete(self) -> None:
        self.advance()
        self.expect("FROM", "Expected FROM after DELETE")
        self._target(self.path())
        self._where()
        if (token := self._returning()) and self._parsed.returning != "ALL OLD":
            self._refuse(
                token,
                f"Invalid returning clause: RETURNING {self._parsed.returning} *. "
                "Only RETURNING ALL OLD * is allowed in DELETE statements.",
            )

    def _target(self, term: Term) -> None:
        match term.elements:
            case (str(table),):
                self._parsed.table = table
            case (str(table), str(index)):
                self._parsed.table, self._parsed.index = table, index
            case (_, _, _, *_):
                refusal = "A path may contain at most 2 components in the FROM clause"
                self._refuse(term.token, refusal)
            case _:
                is_path = term.kind is Kind.UNSUPPORTED and term.token.kind in NAMES
                self._refuse(term.token, term.text if is_path else ONE_TABLE)
        self._alias()

    def _alias(self) -> None:
        if self.take("AS") and self.token.kind not in NAMES:
            raise malformed("Expected identifier for alias")
        if alias := self.take(*NAMES):
            self._refuse(alias, "Aliasing is not supported")

    def _where(self) -> None:
        if self.take("WHERE"):
            self._parsed.where = self.term()

    def _returning(self) -> Token | None:
        token = self.take("RETURNING")
        if token is not None:
            extent, image = self.take("ALL", "MODIFIED"), self.take("OLD", "NEW")
            if extent is None or image is None:
                raise malformed("Expected ( MODIFIED | ALL ) ( NEW | OLD ) after RETURNING")
            self.expect("*")
            self._parsed.returning = f"{extent.kind} {image.kind}"
        return token
