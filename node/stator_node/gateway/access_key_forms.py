"""Access keys out of text, in the forms in which people have them.

Called by `access_keys.py`. A file is known by its first line that is no comment: JSON as AWS's
commands print it, the console's CSV, settings as in `~/.aws/credentials`, or else lines of
`access_key_id secret_access_key`. Invariants: what is not understood is refused with its place;
no message holds a secret.
"""

from __future__ import annotations

import csv
import json
import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from stator_core.policies.principal import Principal

ENVIRONMENT_VARIABLE: Final = "STATOR_ACCESS_KEYS"

# Byte-order marks, also of files that were joined, and what comes along from a web page.
_INVISIBLE: Final = re.compile("[\ufeff\u200b]")
_PROFILE: Final = re.compile(r'\[\s*[^\s\[\]{"][^\[\]{]*\]\s*([#;].*)?')
_SETTING: Final = re.compile(r"(?:export\s+)?([\w.-]+)\s*[=:]\s*(.*)")
_AWS_SETTING: Final = re.compile(r"(?:export\s+)?aws_\w+\s*=", re.IGNORECASE)
_CSV_HEADER: Final = re.compile("access key id", re.IGNORECASE)
# Columns and settings, by their letters, as the members of AWS's JSON.
_MEMBERS: Final = {
    "accesskeyid": "AccessKeyId",
    "secretaccesskey": "SecretAccessKey",
    "sessiontoken": "SessionToken",
    "expiration": "Expiration",
    "credentialexpiration": "Expiration",
}

Lines = list[tuple[str, str]]  # where each stands, and its text
Entries = Iterator[tuple[str, dict[str, Any]]]  # where each key stands, and its members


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
    """Keys of `id:secret`, parted by commas or line ends. Raises AccessKeysRefused."""
    return _keys(_of_pairs(_INVISIBLE.sub("", text)))


def parse_file(text: str, name: str) -> dict[str, AccessKey]:
    """Keys of a file's text in any form; `name` is for messages. Raises AccessKeysRefused."""
    text = _INVISIBLE.sub("", text)
    lines = [
        (f"{name}, line {number}", line)
        for number, line in enumerate(text.splitlines(), 1)
        if line.strip() and not line.lstrip().startswith("#")
    ]
    first = next((line.strip() for _, line in lines if not line.startswith(";")), "")
    if (_PROFILE.fullmatch(first) and len(lines) > 1) or _AWS_SETTING.match(first):
        return _keys(_of_settings(lines))
    if first.startswith(("[", "{")):
        return _keys(_of_json(text, name))
    if _CSV_HEADER.search(first):
        return _keys(_of_csv(lines, max(",;\t", key=first.count)))
    return _keys(_of_lines(lines))


def _of_pairs(text: str) -> Entries:
    """Quotes around all, a pair or a half are dropped: an env file hands them on as they stand."""
    for number, pair in enumerate(re.split(r",|\r\n?|\n", _unquoted(text)), 1):
        if not pair.strip():
            continue
        where = f"{ENVIRONMENT_VARIABLE}, entry {number}"
        key_id, colon, secret = _unquoted(pair).partition(":")
        if not colon:
            raise AccessKeysRefused(f"{where}: no colon")
        yield where, {"AccessKeyId": _unquoted(key_id), "SecretAccessKey": _unquoted(secret)}


def _of_lines(lines: Lines) -> Entries:
    for where, line in lines:
        words = line.split()
        if len(words) != 2:
            raise AccessKeysRefused(f"{where}: not `access_key_id secret_access_key`")
        key_id, secret = words[0].removesuffix(":"), words[1]
        if _unquoted(key_id) != key_id:  # Else quotes are the secret's own.
            key_id, secret = _unquoted(key_id), _unquoted(secret)
        yield where, {"AccessKeyId": key_id, "SecretAccessKey": secret}


def _of_json(text: str, name: str) -> Entries:
    try:
        entries = json.loads(text)
    except json.JSONDecodeError as error:
        raise AccessKeysRefused(f"{name}, line {error.lineno}: not JSON: {error.msg}") from None
    except (ValueError, RecursionError):  # A number too long, lists too deep.
        raise AccessKeysRefused(f"{name}: not JSON") from None
    for number, entry in enumerate(entries if isinstance(entries, list) else [entries], 1):
        where = f"{name}, entry {number}"
        if not isinstance(entry, dict):
            raise AccessKeysRefused(f"{where}: not an object")
        inner = entry.get("AccessKey") or entry.get("Credentials")  # as IAM and STS answer
        yield where, inner if isinstance(inner, dict) else entry


def _of_csv(lines: Lines, delimiter: str) -> Entries:
    columns: list[str] = []
    for where, line in lines:
        try:
            (cells,) = csv.reader([line], delimiter=delimiter, skipinitialspace=True)
        except csv.Error as error:
            raise AccessKeysRefused(f"{where}: not CSV: {error}") from None
        if _CSV_HEADER.search(line):  # Again and again where downloads were joined.
            columns = cells
        elif members := _members(zip(columns, cells, strict=False)):
            yield where, members


def _of_settings(lines: Lines) -> Entries:
    """One key for each profile that has one; others take theirs from a role or a program."""
    profiles: list[tuple[str, dict[str, str]]] = [(lines[0][0], {})]
    for where, line in lines:
        if _PROFILE.fullmatch(line.strip()):
            profiles.append((where, {}))
        elif setting := _SETTING.fullmatch(line.strip()):
            value = re.split(r"\s[#;]", setting[2])[0]
            found, members = _members([(setting[1], _unquoted(value))]), profiles[-1][1]
            if found.keys() & members.keys():
                raise AccessKeysRefused(f"{where}: {setting[1]} is there twice")
            members.update(found)
        elif not line.lstrip().startswith(";"):
            raise AccessKeysRefused(f"{where}: neither `[profile]` nor `name = value`")
    return ((where, members) for where, members in profiles if members)


def _members(named: Iterable[tuple[str, str]]) -> dict[str, str]:
    """What of some cells or settings belongs to a key."""
    members = {}
    for name, value in named:
        member = _MEMBERS.get(re.sub("[^a-z]", "", name.lower()).removeprefix("aws"))
        if member is not None and value.strip():
            members[member] = value.strip()
    return members


def _unquoted(text: str) -> str:
    text = text.strip()
    if text.startswith(('"', "'")) and text.find(text[0], 1) == len(text) - 1:
        return text[1:-1].strip()
    return text


def _keys(entries: Entries) -> dict[str, AccessKey]:
    keys: dict[str, AccessKey] = {}
    for where, entry in entries:
        key = AccessKey(
            _text(entry, "AccessKeyId", where),
            _text(entry, "SecretAccessKey", where),
            _text(entry, "SessionToken", where) if entry.get("SessionToken") else None,
            _expiration(entry, where),
        )
        if not key.access_key_id or not key.secret_access_key:
            raise AccessKeysRefused(f"{where}: an empty access key id or secret")
        if set(key.access_key_id) & set("/, \t\r\n"):
            raise AccessKeysRefused(f"{where}: an access key id has no slashes, commas or blanks")
        if key.access_key_id.startswith(('"', "'", "\u201c", "\u2018")):
            raise AccessKeysRefused(f"{where}: a stray quote before the access key id")
        if keys.setdefault(key.access_key_id, key) != key:  # Two profiles may share one.
            raise AccessKeysRefused(f"{where}: {key.access_key_id} is there twice")
    return keys


def _text(entry: dict[str, Any], member: str, where: str) -> str:
    value = entry.get(member)
    if not isinstance(value, str):
        raise AccessKeysRefused(f"{where}: {member} is not a string, or is missing")
    return value


def _expiration(entry: dict[str, Any], where: str) -> float | None:
    if entry.get("Expiration") is None:
        return None
    try:
        moment = datetime.fromisoformat(_text(entry, "Expiration", where))
    except ValueError:
        raise AccessKeysRefused(f"{where}: Expiration is not ISO 8601") from None
    if moment.tzinfo is None:
        moment = moment.replace(tzinfo=UTC)
    return moment.timestamp()
