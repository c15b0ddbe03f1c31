"""Finds the client's credentials, and reads them again when they may have been renewed.

No secret gets into a repr or an error, and no network is asked.

A busy client reads its source again at least every 40 seconds, and when the server calls its
credentials expired or unknown. The application's function runs in one of the client's threads, so
it may block. If it raises or hangs, the client keeps its last credentials until they are refused.
Then calls raise that exception, or wait.
"""

from __future__ import annotations

import functools
import os
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

from stator_node.api.grpc import signing

FRESH_SECONDS: Final = 10.0  # A stream that opens later reads them again.

Metadata = tuple[tuple[str, str], ...]


@dataclass(frozen=True, slots=True)
class Credentials:
    """An access key, with its session token if it is temporary."""

    access_key_id: str
    secret_access_key: str = field(repr=False)
    session_token: str | None = field(default=None, repr=False)

    def __post_init__(self) -> None:
        if not isinstance(self.secret_access_key, str):
            raise TypeError("secret_access_key must be a str")
        _check_metadata("an access key", self.access_key_id)
        _check_metadata("an access key's session token", self.session_token or "")


@dataclass(frozen=True, slots=True, eq=False)
class Identity:
    """What a stream says of its caller. `advice` is for a server that misses credentials."""

    metadata: Metadata = field(default=(), repr=False)
    key: Credentials | None = None
    advice: str = ""


class CredentialSource:
    """Gives each new stream its identity. `current` may block, and be called by any thread."""

    def __init__(
        self,
        read: Callable[[], Identity],
        *,
        is_renewable: bool,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self.is_renewable = is_renewable
        self._read = read
        self._clock = clock
        self._lock = threading.Lock()
        self._identity: Identity | None = None
        self._read_at = 0.0

    def current(self) -> Identity:
        last = self._identity
        if last is not None and self._lock.locked():
            return last  # Their renewal may hang for as long as their issuer does.
        with self._lock:
            identity = self._identity
            if identity is None or self._clock() - self._read_at >= FRESH_SECONDS:
                try:
                    identity = self._identity = self._read()
                except Exception:
                    # Those that still work outlast a file's rewrite, or an outage of their issuer.
                    if identity is None:
                        raise
                self._read_at = self._clock()
            return identity

    def forget(self, refused: Identity) -> None:
        if self._identity is refused:
            self._identity = None

    def after_fork_in_child(self) -> None:
        self._lock = threading.Lock()


def source_of(
    access_key_id: str | None,
    secret_access_key: str | None,
    session_token: str | None,
    *,
    credentials: Callable[[], Credentials] | None,
    token_file: str | os.PathLike[str] | None,
    role_arn: str | None,
    has_tls: bool,
) -> CredentialSource:
    """Return the source that the client's parameters name, or else AWS's variables."""
    if (access_key_id is None) != (secret_access_key is None):
        raise ValueError("access_key_id and secret_access_key come together")
    if sum(given is not None for given in (access_key_id, credentials, token_file)) > 1:
        raise ValueError("Pass only one of access_key_id, credentials and token_file.")
    if role_arn is not None and token_file is None:
        raise ValueError("role_arn names the role of a token. Pass token_file too.")

    if access_key_id is not None and secret_access_key is not None:
        identity = _of_key(Credentials(access_key_id, secret_access_key, session_token))
        return CredentialSource(lambda: identity, is_renewable=False)
    if credentials is not None:
        if not callable(credentials):
            raise TypeError("credentials must be a function that returns Credentials")
        read = functools.partial(_of_function, credentials)
    elif token_file is not None:
        if not has_tls:
            raise ValueError("A token is sent only over TLS. Remove tls=False, or pass a key.")
        read = functools.partial(_of_token_file, Path(token_file).absolute(), role_arn)
    else:
        read = functools.partial(_of_variables, has_tls=has_tls)
    return CredentialSource(read, is_renewable=True)


def _of_key(key: Credentials) -> Identity:
    metadata: Metadata = ((signing.ACCESS_KEY, key.access_key_id),)
    if key.session_token:
        metadata += ((signing.SESSION_TOKEN, key.session_token),)
    return Identity(metadata, key)


def _of_function(function: Callable[[], Credentials]) -> Identity:
    key = function()
    if not isinstance(key, Credentials):
        raise TypeError(
            "credentials must be a plain function that returns stator_node.client.Credentials, "
            f"not {type(key).__name__}"
        )
    return _of_key(key)


def _of_token_file(path: Path, role_arn: str | None) -> Identity:
    token = path.read_text("ascii", errors="replace").strip()
    if not token:
        raise ValueError(f"{path} is empty. Name the file that has the token.")
    _check_metadata(f"the token in {path}", token)
    metadata: Metadata = ((signing.AUTHORIZATION, f"Bearer {token}"),)
    if role_arn:
        _check_metadata("a role's ARN", role_arn)
        metadata += ((signing.ROLE, role_arn),)
    return Identity(metadata)


def _of_variables(*, has_tls: bool) -> Identity:
    """Variables that cannot be used may be meant for AWS, so calls are then unsigned."""
    key_id = os.environ.get("AWS_ACCESS_KEY_ID", "").strip()
    secret = os.environ.get("AWS_SECRET_ACCESS_KEY", "").strip()
    token_file = os.environ.get("AWS_WEB_IDENTITY_TOKEN_FILE")
    if key_id and secret:
        return _of_key(Credentials(key_id, secret, os.environ.get("AWS_SESSION_TOKEN", "").strip()))
    if token_file and has_tls:
        return _of_token_file(Path(token_file), os.environ.get("AWS_ROLE_ARN"))
    if token_file:
        return Identity(
            advice="The token of AWS_WEB_IDENTITY_TOKEN_FILE is sent only over TLS. "
            "Remove tls=False from the client, or pass it an access key."
        )
    return Identity(
        advice="The client found no credentials. Pass it an access key or token_file, or set "
        "both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY."
    )


def _check_metadata(what: str, text: str) -> None:
    """Refuse what gRPC would refuse with an error that shows it."""
    if not (isinstance(text, str) and text.isascii() and text.isprintable()):
        raise ValueError(f"{what} must be one line of ASCII in a str")
