"""The tokens of a statement, each with its place.

In: the text. Out: its tokens without blanks and comments, closed by an end token. `terms.py` and
`parser.py` come next. Source: AWS Developer Guide, "PartiQL - a SQL-compatible query language".
"""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from stator_core.errors import ValidationException

# The kind of a reserved word is that word in capitals, and the kind of a symbol is the symbol.
NAME: Final = "name"
QUOTED: Final = "quoted"  # a name in double quotes
STRING: Final = "string"
NUMBER: Final = "number"
ION: Final = "ion"  # text in backticks
END: Final = "end"

MALFORMED: Final = "Statement wasn't well formed, can't be processed: "
OPERATOR_WORDS: Final = frozenset(
    ("AND", "OR", "NOT", "IS", "IN", "LIKE", "BETWEEN", "UNION", "EXCEPT", "INTERSECT")
)
_OTHER_WORDS: Final = "TRUE FALSE NULL MISSING AS AT BY ASC DESC FOR NULLS FIRST LAST"
_KEYWORDS: Final = """
ABSOLUTE ACTION ADD ALL ALLOCATE ALTER ANY ARE ASSERTION AUTHORIZATION AVG BAG BEGIN BIGINT BIT
BIT_LENGTH BLOB BOOL BOOLEAN CAN_CAST CAN_LOSSLESS_CAST CASCADE CASCADED CASE CAST CATALOG CHAR
CHAR_LENGTH CHARACTER CHARACTER_LENGTH CHECK CLOB CLOSE COALESCE COLLATE COLLATION COLUMN COMMIT
CONFLICT CONNECT CONNECTION CONSTRAINT CONSTRAINTS CONTINUE CONVERT CORRESPONDING COUNT CREATE
CROSS CURRENT CURRENT_DATE CURRENT_TIME CURRENT_TIMESTAMP CURRENT_USER CURSOR DATE DATE_ADD
DATE_DIFF DEALLOCATE DEC DECIMAL DECLARE DEFAULT DEFERRABLE DEFERRED DELETE DESCRIBE DESCRIPTOR
DIAGNOSTICS DISCONNECT DISTINCT DO DOMAIN DOUBLE DROP ELSE END ESCAPE EXCEPTION EXEC EXECUTE EXISTS
EXTERNAL EXTRACT FETCH FLOAT FOREIGN FOUND FROM FULL GET GLOBAL GO GOTO GRANT GROUP HAVING IDENTITY
IMMEDIATE INDEX INDICATOR INITIALLY INNER INPUT INSENSITIVE INSERT INT INT2 INT4 INT8 INTEGER
INTEGER2 INTEGER4 INTEGER8 INTERVAL INTO ISOLATION JOIN KEY LANGUAGE LEFT LET LEVEL LIMIT LIST
LOCAL LOWER MATCH MAX MIN MODIFIED MODULE NAMES NATIONAL NATURAL NCHAR NEW NEXT NO NOTHING NULLIF
NUMERIC OCTET_LENGTH OF OFFSET OLD ON ONLY OPEN OPTION ORDER OUTER OUTPUT OVERLAPS PAD PARTIAL
PIVOT POSITION PRECISION PREPARE PRESERVE PRIMARY PRIOR PRIVILEGES PROCEDURE PUBLIC READ REAL
REFERENCES RELATIVE REMOVE RESTRICT RETURNING REVOKE RIGHT ROLLBACK ROWS SCHEMA SCROLL SECTION
SELECT SESSION SESSION_USER SET SEXP SIZE SMALLINT SOME SPACE SQL SQLCODE SQLERROR SQLSTATE STRING
STRUCT SUBSTRING SUM SYMBOL SYSTEM_USER TABLE TEMPORARY THEN TIME TIMESTAMP TO TRANSACTION
TRANSLATE TRANSLATION TRIM TUPLE UNIQUE UNKNOWN UNPIVOT UPDATE UPPER USAGE USER USING VALUE VALUES
VARCHAR VARYING VIEW WHEN WHENEVER WHERE WITH WORK WRITE ZONE
"""
KEYWORDS: Final = frozenset(_KEYWORDS.split())
RESERVED: Final = KEYWORDS | OPERATOR_WORDS | frozenset(_OTHER_WORDS.split())

_TOKEN = re.compile(
    r"""(?>(?:\s++|--[^\r\n]*+|/\*.*?\*/)*)
    (?:(?P<name>@?[A-Za-z_$][\w$]*+)
    |(?P<quoted>"(?>(?:[^"]++|"")*)")
    |(?P<string>'(?>(?:[^']++|'')*)')
    |(?P<number>(?:\d++\.?+\d*+|\.\d++)(?>(?:[eE][+-]?\d++)?)(?![.eE]))
    |(?P<ion>`[^`]*+`)
    |(?P<symbol><<|>>|<>|<=|>=|!=|/(?!\*)|\.(?!\d)|[-=<>()\[\]{},:;?+*%])
    |(?P<end>\Z))""",
    re.VERBOSE | re.DOTALL | re.ASCII,
)
_INTEGERS: Final = range(-(2**31), 2**31)


class Token(NamedTuple):
    """Characters [start, end) of `source`. `text` is without quotes."""

    kind: str
    text: str
    start: int
    end: int
    source: str

    def place(self) -> str:
        """Return the ending of an error: ` at line:column:length`, the first two from 1."""
        before = self.source[: self.start]
        line = 1 + before.count("\n") + before.count("\r") - before.count("\r\n")
        column = self.start - max(before.rfind("\n"), before.rfind("\r"))
        return f" at {line}:{column}:{self.end - self.start}"


def malformed(reason: str = "") -> ValidationException:
    """Return the error for what the grammar does not allow. DynamoDB names no place in these."""
    return ValidationException(MALFORMED + reason)


def tokenize(source: str) -> list[Token]:
    """Return a statement's tokens. Raises ValidationException for text that begins no token."""
    tokens: list[Token] = []
    kind, end = "", 0
    while kind != END:
        match = _TOKEN.match(source, end)
        if match is None:
            raise malformed()
        kind = match.lastgroup or ""
        text, (start, end) = match[kind], match.span(kind)
        if kind == "symbol":
            kind = "<>" if text == "!=" else text
        elif kind == NAME:
            text = text.removeprefix("@")
            kind = text.upper() if text.upper() in RESERVED else NAME
        elif kind in (QUOTED, STRING):
            text = text[1:-1].replace(text[0] * 2, text[0])
        elif kind == NUMBER and not _has_32_bit_scale(text):
            raise malformed()
        tokens.append(Token(kind, text, start, end, source))
    return tokens


def integer(text: str) -> int | None:
    """Parse digits with an optional sign, or return None if they need more than 32 bits."""
    digits = text.lstrip("+-0")[:11] or "0"
    number = -int(digits) if text.startswith("-") else int(digits)
    return number if number in _INTEGERS else None


def _has_32_bit_scale(number: str) -> bool:
    digits, _, written = number.lower().partition("e")
    exponent = integer(written)
    return exponent is not None and len(digits.partition(".")[2]) - exponent in _INTEGERS
