"""Parses access keys: lines of `ID SECRET`, or a file that one of AWS's tools has written.

Called by `access_keys.py`. The first line that is no comment tells the form of a tool's file, and
that form's library reads it. Invariants: a line that is not understood is refused with its number,
and is never taken for a key; no message holds a secret.
"""

from __future__ import annotations

import configparser
import csv
import re
import shlex
from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime
from itertools import takewhile
from typing import TYPE_CHECKING, Any, Final

from stator_core.located import FileRefused, Items, Members, Place

if TYPE_CHECKING:
    from stator_core.model.policies.principal import Principal

ENVIRONMENT_VARIABLE: Final = "STATOR_ACCESS_KEYS"

ID: Final = "AccessKeyId"
SECRET: Final = "SecretAccessKey"
# The members of AWS's JSON, by the names that its other files have for them.
_MEMBERS: Final = {
    "access key id": ID,
    "secret access key": SECRET,
    "aws_access_key_id": ID,
    "aws_secret_access_key": SECRET,
    "awsaccesskeyid": ID,
    "awssecretkey": SECRET,
    "aws_session_token": "SessionToken",
    "aws_credential_expiration": "Expiration",
}
# Without quotes an id must look like AWS's, or a note such as `Production keys` would be a key.
_ID_OF_AWS: Final = re.compile("AKI[AD][A-Z0-9]*|[A-Z0-9]{16,}")
_PAIR: Final = re.compile(rf"({_ID_OF_AWS.pattern})\s+([^#\s]\S*)(?:\s+#.*)?")
_QUOTED_PAIR: Final = re.compile(r'"([^"]+)"\s+"([^"]+)"(?:\s+#.*)?')
_ID: Final = re.compile(r"\w[^/,\s]*")
_NAME_OF_ID: Final = re.compile("access[ _]?key[ _]?id", re.IGNORECASE)
_PROFILE: Final = re.compile(r"\[[^\[\]{]+\]")
_DOCUMENT: Final = re.compile(r"[\[{]|---|- |\w+:(?:\s|$)")
_VARIABLE: Final = re.compile(r"(?:export |set |\$env:)?(\w+)=(.*)", re.IGNORECASE)
_OF_USERS: Final = {"users", "roles", "groups", "policies", "apiVersion"}

Lines = list[tuple[Place, str]]
Entries = Iterator[tuple[Place, Mapping[str, Any]]]  # where each key stands, and its members


class AccessKeysRefused(Exception):
    """The file or the variable cannot be understood; the text says where, never a secret."""


@dataclass(frozen=True, slots=True)
class AccessKey:
    """One key pair; temporary ones also have a token and, maybe, an end.

    `principal` is whom policies hold it to; None for an administrator's.
    """

    access_key_id: str
    secret_access_key: str = field(repr=False)
    session_token: str | None = field(default=None, repr=False)
    expiration: float | None = None  # seconds since the epoch
    principal: Principal | None = field(default=None, repr=False, compare=False)


def parse_environment(text: str) -> dict[str, AccessKey]:
    """Parse `id:secret` pairs, separated by commas or line ends. Raises AccessKeysRefused."""
    return _keys(_of_variable(text))


def parse_file(text: str, name: str) -> dict[str, AccessKey]:
    """Parse a key file in any form. `name` is for messages. Raises AccessKeysRefused."""
    lines = _lines_of(text, name)
    first = lines[0][1] if lines else ""
    has_pairs = any(_pair_in(line) for _, line in lines)
    if has_pairs and not any(_NAME_OF_ID.search(line) for _, line in lines):
        return _keys(_of_pairs(lines))  # A title such as `Keys:` or `[shop]` is the wrong line.
    if _PROFILE.match(first) or first.startswith(";"):
        return _keys(_of_profiles(text, name))
    if _DOCUMENT.match(first):
        return _keys(_of_documents(text, name))
    if _VARIABLE.match(first) and "aws" in text.lower():
        return _keys(_of_shell(lines))
    if "access key id" in first.lower():
        return _keys(_of_table(lines))
    return _keys(_of_pairs(lines))


def untouched_keys(text: str) -> set[AccessKey]:
    """Return the keys that a faulty file still has as `ID SECRET`, on the one line that names them.

    What stands between two wrong lines does not count: those may be meant to comment it out.
    """
    lines = [line for _, line in _lines_of(text, "")]
    wrong = [at for at, line in enumerate(lines) if _pair_in(line) is None]
    outside = lines[: wrong[0]] + lines[wrong[-1] :] if wrong else lines
    mentions = Counter(word.strip("\"':") for line in lines for word in set(line.split()))
    pairs = filter(None, map(_pair_in, outside))
    return {AccessKey(key_id, secret) for key_id, secret in pairs if mentions[key_id] == 1}


def _lines_of(text: str, name: str) -> Lines:
    """Return the lines that are neither empty nor comments."""
    numbered = enumerate(map(str.strip, text.split("\n")), 1)
    return [(Place(name, number), line) for number, line in numbered if line and line[0] != "#"]


def _pair_in(line: str) -> tuple[str, str] | None:
    found = _PAIR.fullmatch(line) or _QUOTED_PAIR.fullmatch(line)
    return (found[1], found[2]) if found else None


def _of_pairs(lines: Lines) -> Entries:
    for place, line in lines:
        if (pair := _pair_in(line)) is None:
            raise AccessKeysRefused(
                f"{place}: not `ID SECRET` with an id like AWS's (AKIA…). Begin a comment with #, "
                'and write any other key in quotes: "id" "secret"'
            )
        yield place, {ID: pair[0], SECRET: pair[1]}


def _of_variable(text: str) -> Entries:
    for number, pair in enumerate(re.split(r"[,\n]", text), 1):
        place = Place(f"{ENVIRONMENT_VARIABLE}, entry {number}")
        key_id, colon, secret = pair.partition(":")
        if colon:
            yield place, {ID: key_id.strip(), SECRET: secret.strip()}
        elif pair.strip():
            raise AccessKeysRefused(f"{place}: no colon; write id:secret")


def _of_documents(text: str, name: str) -> Entries:
    """Read JSON or YAML: a key's members, an answer of IAM or STS, or a list of these."""
    from stator_node.documents import documents  # Most servers start without YAML's parser.

    try:
        found = documents(text.encode(), name)
    except FileRefused as refused:
        raise AccessKeysRefused(str(refused)) from None
    for document in found:
        for at, entry in enumerate(document if isinstance(document, Items) else [document]):
            if not isinstance(entry, Members):
                place = document.places[at] if isinstance(document, Items) else Place(name)
                raise AccessKeysRefused(f"{place}: not an object with {ID} and {SECRET}")
            if entry.keys() & _OF_USERS:
                raise AccessKeysRefused(
                    f"{entry.place}: this is a file of users or objects, whose keys would be "
                    "administrators' here; give it to --access"
                )
            inner = entry.get("AccessKey") or entry.get("Credentials")
            yield entry.place, inner if isinstance(inner, Members) else entry


def _of_profiles(text: str, name: str) -> Entries:
    """Read `~/.aws/credentials`. A profile without a key takes one from a role, and is left out."""
    profiles = configparser.RawConfigParser(inline_comment_prefixes=("#", ";"))
    try:
        profiles.read_file(map(str.strip, text.split("\n")))  # No line continues a secret.
    except (configparser.DuplicateSectionError, configparser.DuplicateOptionError) as error:
        raise AccessKeysRefused(f"{Place(name, error.lineno or 0)}: this is there twice") from None
    except configparser.MissingSectionHeaderError as error:
        raise AccessKeysRefused(f"{Place(name, error.lineno)}: `[profile]` must be above") from None
    except configparser.ParsingError as error:
        place = Place(name, error.errors[0][0])
        raise AccessKeysRefused(f"{place}: neither `[profile]` nor `name = value`") from None
    for profile, settings in profiles.items():
        if members := _members_of(settings):
            yield Place(name, text.count("\n", 0, text.find(f"[{profile}]")) + 1), members


def _of_shell(lines: Lines) -> Entries:
    """Read the variables of one key, as `aws configure export-credentials` prints them."""
    variables: dict[str, str] = {}
    for place, line in lines:
        lexer = shlex.shlex(line, posix=True)
        lexer.whitespace_split, lexer.commenters = True, ""  # A # inside a word is no comment.
        try:
            words = list(takewhile(lambda word: not word.startswith("#"), lexer))
        except ValueError:
            words = []
        found = _VARIABLE.fullmatch(" ".join(words))
        if found is None or re.search(r"[\s$`]", found[2]):
            raise AccessKeysRefused(f"{place}: not `NAME=value`, with one plain value")
        if found[1].lower() in variables:
            raise AccessKeysRefused(f"{place}: this is there twice")
        variables[found[1].lower()] = found[2]
    yield lines[0][0], _members_of(variables)


def _of_table(lines: Lines) -> Entries:
    """Read the CSV that AWS's console downloads, also after a spreadsheet has saved it."""
    delimiter = max(",;\t", key=lines[0][1].count)
    header: list[str] = []
    for place, line in lines:
        try:
            (row,) = csv.reader([line], delimiter=delimiter, skipinitialspace=True, strict=True)
        except csv.Error as error:
            raise AccessKeysRefused(f"{place}: not CSV: {error}") from None
        cells = [cell.strip() for cell in row]
        header = header or cells
        if len(cells) != len(header):
            raise AccessKeysRefused(f"{place}: the header has {len(header)} columns, and not this")
        if not any(cells) or cells == header:
            continue
        members = _members_of(dict(zip(header, cells, strict=True)))
        if not _ID_OF_AWS.fullmatch(members.get(ID, "")):
            raise AccessKeysRefused(
                f"{place}: not a key with an id like AWS's (AKIA…). Begin a comment with #, and "
                'write any other key into a file of lines, in quotes: "id" "secret"'
            )
        yield place, members


def _members_of(named: Mapping[str, str]) -> dict[str, str]:
    return {_MEMBERS[name.lower()]: named[name] for name in named if name.lower() in _MEMBERS}


def _keys(entries: Entries) -> dict[str, AccessKey]:
    keys: dict[str, AccessKey] = {}
    for place, entry in entries:
        key = AccessKey(
            _text(entry, ID, place),
            _text(entry, SECRET, place),
            _text(entry, "SessionToken", place) if entry.get("SessionToken") else None,
            _expiration(entry, place),
        )
        if not _ID.fullmatch(key.access_key_id):
            raise AccessKeysRefused(
                f"{place}: an access key id begins with a letter or digit, and has no slashes, "
                "commas or blanks"
            )
        if keys.setdefault(key.access_key_id, key) != key:  # Two profiles may share one.
            raise AccessKeysRefused(f"{place}: {key.access_key_id} is there twice")
    return keys


def _text(entry: Mapping[str, Any], member: str, place: Place) -> str:
    value = entry.get(member)
    if not (isinstance(value, str) and value and value.isprintable()):
        raise AccessKeysRefused(f"{place}: {member} is missing, or is not one line of text")
    return value


def _expiration(entry: Mapping[str, Any], place: Place) -> float | None:
    if entry.get("Expiration") is None:
        return None
    try:
        moment = datetime.fromisoformat(_text(entry, "Expiration", place))
    except ValueError:
        raise AccessKeysRefused(f"{place}: Expiration is not ISO 8601") from None
    if moment.tzinfo is None:
        moment = moment.replace(tzinfo=UTC)
    return moment.timestamp()
