"""Parses access keys from the text formats that people keep them in.

Called by `access_keys.py`. A file is JSON as AWS's commands print it, a table with a heading,
settings or labels, or else lines of `access_key_id secret_access_key`. Invariants: what is not
understood is refused with its place; two words that are no key (`access_key_lines.py`) are passed
over with a warning, since older versions took them; no message holds a secret.
"""

from __future__ import annotations

import csv
import json
import logging
import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any, Final

from stator_node.api.access_key_lines import (
    ID,
    SECRET,
    Line,
    Setting,
    columns_of,
    heading_of,
    is_aws_id,
    is_quoted,
    lines_of,
    member_of,
    names_a_login,
    setting_of,
    why_no_key,
)

if TYPE_CHECKING:
    from stator_core.model.policies.principal import Principal

logger = logging.getLogger(__name__)

ENVIRONMENT_VARIABLE: Final = "STATOR_ACCESS_KEYS"

# Byte-order marks, also of files that were joined, and what comes along from a web page.
_INVISIBLE: Final = re.compile("[\ufeff\u200b]")
_PROFILE: Final = re.compile(r'\[\s*[^\s\[\]{"][^\[\]{]*\]\s*([#;].*)?')
_OF_USERS: Final = re.compile(r"\s*(?:- )?(?:users|roles|groups|policies|apiVersion)\s*:")
_DELIMITERS: Final = ",;|\u2502\t"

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
    """Parse `id:secret` pairs, separated by commas or line ends. Raises AccessKeysRefused."""
    return _keys(_of_pairs(_INVISIBLE.sub("", text)))


def parse_file(text: str, name: str) -> dict[str, AccessKey]:
    """Parse a key file in any form. `name` is for messages. Raises AccessKeysRefused."""
    text = _INVISIBLE.sub("", text)
    try:
        lines = list(lines_of(text, name))
    except ValueError as error:
        raise AccessKeysRefused(str(error)) from None
    first = lines[0].text.strip() if lines else ""
    if first.startswith(("[", "{")) and not (len(lines) > 1 and _is_title(first)):
        return _keys(_of_json(text, name))
    for number, line in enumerate(lines):
        if delimiter := _delimiter_of(line):
            if any(is_aws_id(word) for each in lines[:number] for word in each.text.split()):
                raise AccessKeysRefused(f"{line.where}: a table begins below keys; use one form")
            rows = lines_of(text, name, delimiter)
            return _keys(_of_table([it for it in rows if it.number >= line.number], delimiter))
    if labels := _labels_in(lines):
        if of_users := next((each for each in lines if _OF_USERS.match(each.text)), None):
            raise AccessKeysRefused(
                f"{of_users.where}: this is a file of users or objects, whose keys would be "
                "administrators' here; give it to --access"
            )
        return _keys(_of_settings(lines, labels))
    # Alone in its file, `key secret` heads nothing: somebody chose it.
    is_alone = len(lines) == 1 and text.rstrip().endswith(first)
    return _keys(_of_lines(lines, may_be_headed=not is_alone))


def _is_title(line: str) -> bool:
    return bool(_PROFILE.fullmatch(line) or re.fullmatch(r"\[\w+\] \S+", line))


def _pass_over(where: str, what: str) -> None:
    how = 'Begin it with #, or if it is a key, write "id" "secret" in quotes'
    logger.warning("%s is passed over as %s. %s", where, what, how)


def _of_pairs(text: str) -> Entries:
    """Yield the pairs. Quotes around all, a pair or a half are dropped, as env files keep them."""
    for number, pair in enumerate(re.split(r",|\r\n?|\n", _unquoted(text)), 1):
        if not pair.strip():
            continue
        where = f"{ENVIRONMENT_VARIABLE}, entry {number}"
        key_id, colon, secret = _unquoted(pair).partition(":")
        if key_id.lstrip().startswith(("#", "//", ";")) or member_of(key_id):
            logger.warning("%s is passed over as a comment or a label; write id:secret", where)
            continue
        if not colon:
            raise AccessKeysRefused(f"{where}: no colon")
        yield where, {"AccessKeyId": _unquoted(key_id), "SecretAccessKey": _unquoted(secret)}


def _of_lines(lines: list[Line], *, may_be_headed: bool) -> Entries:
    columns: list[str | None] = [ID, SECRET]
    for number, line in enumerate(lines):
        heading, words = heading_of(line.text), _words(line)
        if number == 0 and len(lines) > 1 and names_a_login(line.text):
            heading = columns
        if heading and (may_be_headed or len(words) > 2 or any(map(member_of, words))):
            _pass_over(line.where, "a heading")
            columns = heading
        elif not _PROFILE.fullmatch(line.text.strip()):
            below = lines[number + 1].text.split()[0] if number + 1 < len(lines) else ""
            heads_keys = line.is_first and (line.is_underlined or is_aws_id(below))
            yield from _of_words(line, words if columns[0] == ID else words[::-1], heads_keys)


def _words(line: Line) -> list[str]:
    words = line.text.split()
    return words[:2] if "".join(words[2:3]).startswith(("#", ";", "//")) else words


def _of_words(line: Line, words: list[str], heads_keys: bool) -> Entries:
    if len(words) != 2:
        raise AccessKeysRefused(
            f"{line.where}: not `access_key_id secret_access_key`; begin a comment with #"
        )
    if what := why_no_key(*words, heads_keys=heads_keys):
        _pass_over(line.where, what)
        return
    key_id, secret = words[0].removesuffix(":"), words[1]
    if _unquoted(key_id) != key_id:  # Else quotes are the secret's own.
        key_id, secret = _unquoted(key_id), _unquoted(secret)
    yield line.where, {ID: key_id, SECRET: secret}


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


def _cells(line: Line, delimiter: str) -> list[str]:
    try:
        (cells,) = csv.reader([line.text], delimiter=delimiter, skipinitialspace=True)
    except csv.Error as error:
        raise AccessKeysRefused(f"{line.where}: not CSV: {error}") from None
    is_drawn = delimiter in "|\u2502"  # Markdown has `code`.
    return [cell.strip().strip("`") if is_drawn else cell.strip() for cell in cells]


def _delimiter_of(line: Line) -> str | None:
    """Return the delimiter of the cells if this line is a table's heading, or else None."""
    delimiter = max(_DELIMITERS, key=line.text.count)
    if delimiter not in line.text or (delimiter == "\t" and len(line.text.split()) == 2):
        return None
    cells = _cells(line, delimiter)
    return delimiter if columns_of(cells) and not any(map(is_aws_id, cells)) else None


def _of_table(lines: list[Line], delimiter: str) -> Entries:
    columns: list[str | None] = []
    for line in lines:
        cells = _cells(line, delimiter)
        # Again and again where downloads were joined.
        if (heading := columns_of(cells)) and not any(map(is_aws_id, cells)):
            columns = heading
        elif members := {it: cell for it, cell in zip(columns, cells, strict=False) if it and cell}:
            is_plain = members.keys() >= {ID, SECRET} and '"' not in line.text
            if is_plain and (what := why_no_key(members[ID], members[SECRET])):
                _pass_over(line.where, what)
            else:
                yield line.where, members


def _labels_in(lines: list[Line]) -> dict[str, str]:
    """Return the settings' names that are members of keys, or none if it is no file of settings.

    `secret` is one only beside an id, and where nothing has AWS's name: it may be another's.
    """
    settings = (setting_of(line.text) for line in lines if not _heads_columns(line))
    names = {each.name for each in settings if each and (each.sign or each.value)}
    exact = {name: member for name in names if (member := member_of(name))}
    usual = {
        name: member
        for name in names
        if (member := member_of(name, or_usual=True))
        and member not in exact.values()
        and not any(map(str.isdigit, name))
    }
    found = set((exact | usual).values())
    is_settings = found >= {ID, SECRET} or bool({ID, SECRET} & set(exact.values()))
    return exact | usual if is_settings else {}


def _heads_columns(line: Line) -> bool:
    is_setting = re.search("[=:]", line.text) and not all(map(member_of, line.text.split()))
    return not is_setting and heading_of(line.text) is not None


def _of_settings(lines: list[Line], labels: dict[str, str]) -> Entries:
    """Yield one key for each profile or block that has one. Others take theirs from a role."""
    blocks: list[tuple[str, dict[str, str]]] = [(lines[0].where, {})]
    for line in lines:
        text, words = line.text.strip(), _words(line)
        setting = None if _heads_columns(line) else setting_of(text)
        is_whole = blocks[-1][1].keys() >= {ID, SECRET}
        if _PROFILE.fullmatch(text) or (is_whole and text.startswith("- ")):
            blocks.append((line.where, {}))
        if setting and setting.name in labels:
            _add_setting(blocks, line.where, labels[setting.name], setting)
        elif len(words) == 2 and (is_aws_id(words[0]) or words[0] == words[1] or is_quoted(text)):
            yield from _of_words(line, words, False)
        elif _PROFILE.fullmatch(text) or (setting and setting.sign):
            pass
        elif len(words) == 2 or (setting and setting.name.isupper()):
            _pass_over(line.where, "neither a setting nor a label")
        else:
            raise AccessKeysRefused(
                f"{line.where}: neither `[profile]` nor `name = value`; begin a comment with #"
            )
    yield from ((where, members) for where, members in blocks if members)


def _add_setting(
    blocks: list[tuple[str, dict[str, str]]], where: str, member: str, setting: Setting
) -> None:
    """Add a setting to the last block.

    A repeated label begins the next key, but a repeated variable is refused, because it would
    replace the last.
    """
    members, value = blocks[-1][1], _unquoted(setting.value)
    if not value:
        return
    if member in members:
        if setting.sign == "=" or not members.keys() >= {ID, SECRET}:
            raise AccessKeysRefused(f"{where}: {setting.name} is there twice")
        blocks.append((where, members := {}))
    members[member] = value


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
