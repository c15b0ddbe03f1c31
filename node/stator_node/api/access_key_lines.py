"""What one line of a key file is: a comment, a label, a heading of columns, prose, or a key.

Asked by `access_key_forms.py`. Any two words could be a key that somebody chose, so they are one
unless something here says why not. An id in quotes is always a key's.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from typing import Final, NamedTuple

ID: Final = "AccessKeyId"
SECRET: Final = "SecretAccessKey"

# Columns and settings, by their letters, as the members of AWS's JSON.
_MEMBERS: Final = {
    "accesskeyid": ID,
    "secretaccesskey": SECRET,
    "sessiontoken": "SessionToken",
    "expiration": "Expiration",
    "credentialexpiration": "Expiration",
}
# What people call the two besides. These may also be words of a chosen key, or other settings.
_USUAL: Final = {
    **dict.fromkeys(("id", "key", "keyid", "accesskey", "accessid", "ak"), ID),
    **dict.fromkeys(("secret", "secretkey", "accesssecret", "accesskeysecret", "sk"), SECRET),
}
_COMMENT: Final = re.compile(r"#|;|//|--|::|%|!|```|~~~|@?rem\s", re.IGNORECASE)
_BLOCKS: Final = {"/*": "*/", "<!--": "-->", "<#": "#>", '"""': '"""'}
_SHELL: Final = (
    r"(?:-\s+|\$env:|(?:export|setenv|setx?|declare|typeset|readonly|env)(?:\s+-[-\w]+)*\s+)?"
)
_SETTING: Final = re.compile(
    _SHELL + r"""[*`"']*(?P<name>[\w.-]+(?: [\w.-]+){0,3})(?: \[\w*\])?[*`"']*\s*"""
    r"(?P<sign>[=:])(?:\*\*(?=\s))?\s*(?P<value>.*)",
    re.IGNORECASE,
)
_WITHOUT_SIGN: Final = re.compile(
    _SHELL + r"(?P<name>[\w.-]+(?: [a-z]+){0,3})(?P<sign>)\s+(?P<value>\S+(?:\s+#.*)?)",
    re.IGNORECASE,
)
_QUOTED_SET: Final = re.compile(r'set\s+"(\w+=[^"]*)"', re.IGNORECASE)  # cmd
_AWS_ID: Final = re.compile(r"A[KS]IA[A-Z0-9]+")
_WORD: Final = re.compile(r"[^\W\d_]+(?:['-][^\W\d_]+)*[.,:!?]?")
_NUMBER: Final = re.compile(r"(?:\d{4}|#?\d{1,2}):?")
# Neither half of a key: a date, a list's number, a URL, a switch, words in brackets.
_REMARK: Final = re.compile(
    r"\d{4}[-/]\d\d(?:[-/]\d\d)?\S*|\d+[.)]|https?://.*|true|false|<<.*|[(\[<][\w -]*[)\]>]:?"
)
# The first word of a note or a command, and of a label before a sign.
_NOTES: Final = re.compile(
    "todo|fixme|note|notes|warning|comment|description|region|output|endpoint|endpointurl|profile"
    "|created|createdate|creationdate|updated|rotated|expires|expiry|status|version|owner"
    "|echo|unset|source|set|export|setlocal"
)
_LABELS: Final = re.compile(
    "user|username|name|account|accountid|env|environment|team|date|url|host|role|arn|purpose"
    "|password|token|email|contact|title|kind|type|keys|users|roles|groups|policies"
    "|(.*(accesskey|secretkey|sessiontoken).*)"
)
_TITLE_ENDS: Final = re.compile(
    "keys|secrets|credentials|creds|users|accounts?|team|environment|cluster|only|below|here"
)
_SECRET_WORDS: Final = re.compile("secret|pass|pw|test$|dummy|fake|local|example|change", re.I)
_OF_LOGINS: Final = re.compile(
    r"(user|username|name|login|account|id|key) (pass(word)?|secret|value)"
)


class Line(NamedTuple):
    where: str
    number: int
    text: str
    is_first: bool  # of its paragraph
    is_underlined: bool


class Setting(NamedTuple):
    """A line that sets a name. `sign` is `=`, `:`, or empty if a blank precedes the value."""

    name: str
    sign: str
    value: str


def lines_of(text: str, name: str, delimiter: str = "") -> Iterator[Line]:
    """Yield the lines that are not empty, comments or rules. Raises ValueError.

    `delimiter` is that of a table, whose rows may begin with it.
    """
    written = [line.strip(" \xa0") for line in text.splitlines()]
    ends, begun, is_first = "", 0, True
    for number, line in enumerate(written, 1):
        bare = line.strip()
        if not ends and (begin := next(filter(bare.startswith, _BLOCKS), "")):
            ends, begun, bare = _BLOCKS[begin], number, bare.removeprefix(begin)
        if ends:
            ends, is_first = "" if ends in bare else ends, True
        elif not bare or _is_rule(bare) or (_COMMENT.match(bare) and bare[0] != delimiter):
            is_first = True
        else:
            below = "".join(written[number : number + 1])
            yield Line(f"{name}, line {number}", number, line, is_first, _is_rule(below))
            is_first = False
    if ends:
        raise ValueError(f"{name}, line {begun}: this comment is never closed by {ends}")


def member_of(name: str, *, or_usual: bool = False) -> str | None:
    """Return the member of AWS's JSON that a column or setting stands for."""
    letters = _letters(name)
    return _MEMBERS.get(letters) or (_USUAL.get(letters) if or_usual else None)


def columns_of(cells: Iterable[str]) -> list[str | None] | None:
    """Return the members that these cells name, if they are a heading with an id and a secret."""
    names = list(cells)
    named = [member_of(each, or_usual=True) for each in names]
    # Of `ID` and `Access key`, the longer is meant.
    by_length = sorted(range(len(names)), key=lambda at: len(_letters(names[at])))
    meant = {named[at]: at for at in by_length}
    found = [member if meant[member] == at else None for at, member in enumerate(named)]
    return found if ID in found and SECRET in found else None


def heading_of(line: str) -> list[str | None] | None:
    """Return the order of two columns that are separated by blanks, if the line names them."""
    words = line.split()
    if any(character.isdigit() for character in line) or is_quoted(line) or len(words) > 8:
        return None
    halves = ((" ".join(words[:at]), " ".join(words[at:])) for at in range(1, len(words)))
    return next(filter(None, map(columns_of, halves)), None)


def names_a_login(line: str) -> bool:
    """Return whether a line is like `user password`: a heading above keys, but elsewhere a key."""
    return _OF_LOGINS.fullmatch(" ".join(line.lower().split())) is not None


def setting_of(line: str) -> Setting | None:
    """Parse `name = value` as INI, YAML, a label or a shell has it. The value keeps its quotes."""
    line = line.strip()
    if quoted := _QUOTED_SET.fullmatch(line):
        line = quoted[1]
    found = _SETTING.fullmatch(line) or _WITHOUT_SIGN.fullmatch(line)
    if found is None:
        return None
    value = re.split(r"\s(?:[#;]|//)", found["value"])[0].strip()
    if re.fullmatch(r"""(["']).*\1[;,]""", value):
        value = value[:-1]
    return Setting(found["name"], found["sign"], value)


def is_quoted(line: str) -> bool:
    return line.lstrip().startswith(('"', "'"))


def is_aws_id(word: str) -> bool:
    return _AWS_ID.fullmatch(word.strip("\"':")) is not None


def why_no_key(first: str, second: str, *, heads_keys: bool = False) -> str | None:
    """Return what two words are instead of a key, or None if they may be one.

    `heads_keys` means that they stand where a title would.
    """
    name = first.removesuffix(":")
    if is_quoted(first) or is_aws_id(name) or (name == second and name[0].isalnum()):
        return None
    if not re.match(r"[\w\u201c\u2018]", name) or not any(map(str.isalnum, second)):
        return "a heading or a comment"
    letters = _letters(name) if not any(map(str.isdigit, name)) else ""
    has_sign = first.endswith((":", "="))
    if is_aws_id(second) or _NOTES.fullmatch(letters) or member_of(letters):
        return "a label"
    if has_sign and (_LABELS.fullmatch(letters) or letters in _USUAL):
        return "a label"
    if _REMARK.fullmatch(first) or _REMARK.fullmatch(second):
        return "a note"
    is_word = _WORD.fullmatch(second)
    if is_word and (second.endswith(":") or _TITLE_ENDS.fullmatch(_letters(second))):
        return "a heading"
    if not _WORD.fullmatch(first) or not (is_word or _NUMBER.fullmatch(second)):
        return None
    if _SECRET_WORDS.search(second) or name.lower() == second.lower():
        return None
    is_capitalized = len(name) > 1 and (name.istitle() or (name + second).isupper())
    return "a heading" if is_capitalized or heads_keys else None


def _letters(name: str) -> str:
    return re.sub("[^a-z]", "", name.lower()).removeprefix("your").removeprefix("aws")


def _is_rule(line: str) -> bool:
    return re.fullmatch(r"[-=_*~+|:.\s\u2500-\u257f]+", line) is not None and bool(line.strip())
