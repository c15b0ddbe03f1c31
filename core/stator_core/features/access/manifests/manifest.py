"""One manifest, and what may be wrong with it. Invariant: no flaw's text holds a secret."""

from __future__ import annotations

import base64
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Final

POLICY: Final = "AccessPolicy"
GROUP: Final = "AccessGroup"
USER: Final = "AccessUser"
ROLE: Final = "AccessRole"
KEY: Final = "AccessKey"
# Each with its part of a declaration. A kind names only kinds before it.
KINDS: Final = {POLICY: "policies", GROUP: "groups", USER: "users", ROLE: "roles", KEY: "keys"}

# A Secret's entries. Under these names `envFrom` hands them to any SDK.
KEY_ID: Final = "AWS_ACCESS_KEY_ID"
SECRET_KEY: Final = "AWS_SECRET_ACCESS_KEY"

Path = tuple[str | int, ...]


class Flaw(Exception):
    """A mistake in a manifest.

    `reason` is that of a Kubernetes condition. `path` leads from the spec to what must change.
    """

    def __init__(self, reason: str, message: str, path: Path = ()) -> None:
        super().__init__(message)
        self.reason = reason
        self.path = path

    @property
    def is_inherited(self) -> bool:
        return self.reason == "DependencyInvalid"


@dataclass(frozen=True, slots=True, eq=False)
class Manifest:
    """One manifest. `secret` has the entries of an AccessKey's Secret; `created` is epoch time."""

    kind: str
    name: str
    spec: Mapping[str, Any]
    secret: Mapping[str, str] | None = field(default=None, repr=False)
    uid: str = ""
    created: int = 0

    def __str__(self) -> str:
        return f"{self.kind} {self.name}"

    @property
    def declared_name(self) -> str:
        return (self.secret or {}).get(KEY_ID, "") if self.kind == KEY else self.name


def secret_name(name: str, spec: Mapping[str, Any]) -> str:
    """Return the name of the Secret that belongs to the AccessKey with this name and spec."""
    return str(spec.get("secretName") or name)


def entries_of(secret: Mapping[str, Any]) -> dict[str, str]:
    """Return the key in a Secret, without the line end that `echo` leaves. Raises Flaw."""
    name, entries = secret["metadata"]["name"], {}
    for entry in (KEY_ID, SECRET_KEY):
        for part in ("data", "stringData"):
            value = secret[part].get(entry) if isinstance(secret.get(part), dict) else None
            if not isinstance(value, str):
                continue
            try:
                if part == "data":
                    value = base64.b64decode("".join(value.split()), validate=True).decode()
            except ValueError:
                text = f"{entry} of Secret {name} is not text in base64; stringData takes it plain"
                raise Flaw("SecretUnusable", text, (part, entry)) from None
            entries[entry] = value.strip()
        if not entries.get(entry):
            text = f"Secret {name} has no {entry}, so the key is refused: put it there"
            raise Flaw("SecretUnusable", text)
    return entries
