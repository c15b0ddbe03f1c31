"""Who may sign requests: access keys from a file, from the environment, or any key at all.

Read by `sigv4.py`. The forms of the text are in `access_key_forms.py`. A
changed file is taken over while running. These keys are administrators'. Those of the account
(`accounts/account_cache.py`) are found after them. Invariants: a key that is taken out of the file
is refused, whatever else is wrong there; watchers are called whenever any key has changed.
"""

from __future__ import annotations

import logging
import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Final, Protocol

from stator_core import text_files
from stator_node.api.access_key_forms import (
    ENVIRONMENT_VARIABLE,
    AccessKey,
    AccessKeysRefused,
    parse_environment,
    parse_file,
    untouched_keys,
)
from stator_node.api.certificate_files import state_of

__all__ = [
    "RELOAD_SECONDS",
    "AccessKey",
    "AccessKeys",
    "AccessKeysRefused",
    "holds_keys",
    "read_keys",
]

RELOAD_SECONDS: Final = 1.0
WRITING_SECONDS: Final = 1.0  # A file that has been faulty for less may be half-written.
FILE_BYTES_MAX: Final = 16 * 1_048_576


log = logging.getLogger(__name__)


class OtherKeys(Protocol):
    """The keys of users and sessions. `token` is the session token that was sent, or empty."""

    def find(self, access_key_id: str, token: str) -> AccessKey | None: ...
    def knows(self, access_key_id: str, token: str) -> bool: ...
    def used(self, access_key_id: str, service: str, region: str) -> None: ...
    def watch(self, changed: Callable[[], None]) -> None: ...
    def review(self) -> None: ...


class AccessKeys:
    """The keys known now. Make one with `any_key`, `from_file`, `from_environment` or `load`."""

    def __init__(
        self, keys: Mapping[str, AccessKey] | None, path: Path | None = None, stamp: object = None
    ) -> None:
        self.accepts_any = keys is None
        self._keys: Mapping[str, AccessKey] = keys or {}
        self._path = path
        self._stamp = stamp
        self._reads_again = False
        self._faulty_since: float | None = None
        self._warned = False
        self._others: OtherKeys | None = None
        self._watchers: list[Callable[[], None]] = []
        if path is not None:
            self._warn_about_permissions(path)

    @classmethod
    def any_key(cls) -> AccessKeys:
        """Accept every access key. No secret is known, so no signature is verified."""
        return cls(None)

    @classmethod
    def from_file(cls, path: Path) -> AccessKeys:
        """Read the keys of a file. Raises AccessKeysRefused."""
        stamp = state_of(path)  # Taken first, so that `reload` sees a change during the reading.
        return cls(_some(read_keys(path), str(path)), path, stamp)

    @classmethod
    def from_environment(cls, text: str) -> AccessKeys:
        """Parse the keys of `id:secret,id2:secret2`. Raises AccessKeysRefused."""
        return cls(_some(parse_environment(text), ENVIRONMENT_VARIABLE))

    @classmethod
    def load(cls, path: Path | None, environment: Mapping[str, str]) -> AccessKeys:
        """Use the file if given, else the variable, else accept any key.

        Raises AccessKeysRefused.
        """
        if path is not None:
            return cls.from_file(path)
        text = environment.get(ENVIRONMENT_VARIABLE, "")
        return cls.from_environment(text) if text.strip() else cls.any_key()

    def join(self, others: OtherKeys) -> None:
        """Find those keys too."""
        self._others = others
        others.watch(self._changed)
        self._changed()

    def watch(self, changed: Callable[[], None]) -> None:
        self._watchers.append(changed)

    def find(self, access_key_id: str, token: str = "") -> AccessKey | None:
        """Return the key with this id, or None.

        Raises DynamoDBError, but not for an administrator.
        """
        key = self._keys.get(access_key_id)
        if key is None and self._others is not None:
            return self._others.find(access_key_id, token)
        return key

    def takes_unverified(self, access_key_id: str, token: str = "") -> bool:
        """Return whether a key passes unverified as an administrator's.

        Any does that is not the account's, if the server has no administrators' keys.
        """
        others = self._others
        return self.accepts_any and (others is None or not others.knows(access_key_id, token))

    def used(self, key: AccessKey, service: str, region: str) -> None:
        """Note that a key has signed a request."""
        if key.principal is not None and self._others is not None:
            self._others.used(key.access_key_id, service, region)

    def reload(self) -> None:
        """Take over the file if it changed. Costs one `stat`; callers do it once a second."""
        if self._others is not None:
            self._others.review()
        if self._path is None:
            return
        stamp = state_of(self._path)
        has_changed = stamp != self._stamp
        if not has_changed and not self._reads_again:
            return
        try:
            keys = read_keys(self._path)
        except AccessKeysRefused as refused:
            self._faulty_since = self._faulty_since or _changed_at(self._path)
            if abs(time.time() - self._faulty_since) < WRITING_SECONDS:
                return
            # A lack of descriptors or permissions ends without a new timestamp.
            self._stamp, self._reads_again = stamp, isinstance(refused.__cause__, OSError)
            if has_changed:
                self._keys = _still_in(self._path, self._keys)
                self._changed()
                said = "%s. Until that is corrected, only %d of the earlier access keys are taken"
                log.error(said, refused, len(self._keys))
            return
        self._stamp, self._reads_again, self._faulty_since = stamp, False, None
        self._warn_about_permissions(self._path)
        self._keys = keys
        self._changed()
        log.info("access keys reloaded from %s: %d", self._path, len(keys))
        if not keys:  # Comments are left, or `[]`: the last key can be revoked like any other.
            log.warning("%s holds no access key: every request is refused", self._path)

    def _changed(self) -> None:
        for changed in self._watchers:
            changed()

    def _warn_about_permissions(self, path: Path) -> None:
        mode = path.stat().st_mode if path.exists() else 0
        # A group may: Kubernetes gives a pod's Secrets to the group of its volumes.
        if mode & 0o007 and not self._warned:
            self._warned = True
            log.warning("%s can be read by others (mode %o)", path, mode & 0o777)


def holds_keys(path: Path) -> bool:
    """Return whether the path could be given as the file of access keys."""
    try:
        return path.is_file() and bool(read_keys(path))
    except AccessKeysRefused, OSError:
        return False


def _some(keys: dict[str, AccessKey], source: str) -> dict[str, AccessKey]:
    if not keys:
        raise AccessKeysRefused(f"{source}: holds no access key, so nobody would be served")
    return keys


def _still_in(path: Path, keys: Mapping[str, AccessKey]) -> dict[str, AccessKey]:
    """Return those of the keys that a faulty file still has.

    It adds none, because a line may mean something else in a file that is not understood.
    """
    try:
        untouched = untouched_keys(_text_of(path))
    except AccessKeysRefused:
        return {}
    return {name: key for name, key in keys.items() if key in untouched}


def _changed_at(path: Path) -> float:
    """Return when a file was last written, or its directory if it is gone."""
    for each in (path, path.parent):
        with suppress(OSError):
            return each.stat().st_mtime
    return 0.0


def read_keys(path: Path) -> dict[str, AccessKey]:
    """Raises AccessKeysRefused."""
    return parse_file(_text_of(path), str(path))


def _text_of(path: Path) -> str:
    try:
        if path.stat().st_size > FILE_BYTES_MAX:
            raise AccessKeysRefused(f"{path}: over {FILE_BYTES_MAX} bytes")
        text = text_files.text_of(path.read_bytes())
    except OSError as error:
        raise AccessKeysRefused(f"{path}: {error.strerror}") from error
    except text_files.NotText as error:
        raise AccessKeysRefused(f"{path}, {error}") from None
    if not text.strip():
        raise AccessKeysRefused(f"{path}: is empty; write `ID SECRET` there")
    return text
