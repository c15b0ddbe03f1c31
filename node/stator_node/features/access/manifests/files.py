"""Reads access files and directories: Kubernetes manifests, the short form, and policy files.

    policies, accountPolicies: {NAME: DOCUMENT}
    groups, roles: {NAME: SPEC}
    users: {NAME: SPEC, with keys: [{id, secret, disabled, expiresAt}]}
    providers: {URL: {audiences, jwks}}

Invariant: a mistake grants nothing. An entity that has one is refused, and so is whoever names it.
If it is not known whom a mistake concerns, nothing is declared.

Hidden entries of a directory are skipped. Values stay as written, so `007` is no number. A
manifest's `pool`, namespace and `serviceAccounts` are ignored. `documents.py` limits a file's depth
and values.
"""

from __future__ import annotations

import json
import os
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final, NamedTuple

from stator_core.features.access.accounts.declared import read as read_declaration
from stator_core.features.access.manifests.declaring import declare
from stator_core.features.access.manifests.manifest import (
    GROUP,
    KEY,
    KEY_ID,
    KINDS,
    POLICY,
    ROLE,
    SECRET_KEY,
    USER,
    Flaw,
    Manifest,
    entries_of,
    secret_name,
)
from stator_core.located import FileRefused, Items, Members, Place, place_of
from stator_core.model.policies.documents import DENY_ALL, TRUST_NOBODY
from stator_node.documents import documents
from stator_node.features.access.sessions import web_tokens

BYTES_MAX: Final = 4 << 20  # of all files
FILES_MAX: Final = 1_000
SUFFIXES: Final = (".yaml", ".yml", ".json")

_PROVIDER: Final = "provider"
_SECTIONS: Final = {
    "policies": POLICY,
    "accountPolicies": POLICY,
    "groups": GROUP,
    "users": USER,
    "roles": ROLE,
    "providers": _PROVIDER,
}
_DOCUMENT_OF: Final = {POLICY: "document", ROLE: "trust", _PROVIDER: "jwks"}
_OTHER_KINDS: Final = [
    "Table",
    "StoragePool",
    "Partition",
    "Backup",
    "ScheduledBackup",
    "ScheduledExport",
    "Restore",
    "Rehearsal",
    "GlobalTable",
    "Trigger",
    "Cache",
]
# A user or role with a mistake stays without any right, so that it keeps its id.
_REFUSED: Final = {"inline": {"ItsDeclarationHasAMistake": DENY_ALL}}
_STAND_INS: Final = {USER: _REFUSED, ROLE: _REFUSED | {"trust": TRUST_NOBODY}}
_OBJECT_MEMBERS: Final = ("apiVersion", "kind", "metadata", "spec", "status")
_FILE_NAME: Final = re.compile(r"file://(.+)|([^{\n]+\.(?:json|ya?ml))", re.IGNORECASE)


class Declaration(NamedTuple):
    """What the files declare, apart from the entities that have `mistakes`."""

    members: dict[str, Any]
    mistakes: list[FileRefused]


def read(path: Path, number: str, opened: set[Path]) -> dict[str, Any]:
    """Read a declaration without a mistake. Raises FileRefused."""
    members, mistakes = read_past_mistakes(path, number, opened)
    if mistakes:
        raise mistakes[0]
    return members


def read_past_mistakes(path: Path, number: str, opened: set[Path]) -> Declaration:
    """Read the declaration for the account `number`. Every file that is tried is added to `opened`.

    Raises FileRefused for a mistake that is not of one entity.
    """
    reading = _Reading(opened)
    reading.take_all(path)
    declared = declare(list(reading.manifests()), number)
    members, mistakes = declared.members, reading.mistakes
    # A flaw of a policy is also one of its users.
    for manifest, flaw in sorted(declared.flaws.items(), key=lambda each: each[1].is_inherited):
        assert isinstance(manifest.spec, Members)
        mistakes.append(FileRefused(place_of(manifest.spec, flaw.path), f"{manifest}: {flaw}"))
        if stand_in := _STAND_INS.get(manifest.kind):
            members.setdefault(KINDS[manifest.kind], {}).setdefault(manifest.name, stand_in)
    names = [_provider_name(url) for url, _ in reading.providers]
    for name, (_, spec) in zip(names, reading.providers, strict=True):
        try:
            if names.count(name) > 1:
                raise FileRefused(spec.place, f"provider {name} is there twice")
            provider = _provider_of(name, spec, number)
        except FileRefused as refused:
            mistakes.append(refused)
        else:
            members.setdefault("providers", {})[name] = provider
    return Declaration(members, mistakes)


def files_of(path: Path) -> list[Path]:
    """Return the file, or all files below the directory but hidden ones. Raises FileRefused."""
    if not os.path.isdir(path):
        return [path]

    def failed(error: OSError) -> None:
        raise FileRefused(Place(str(error.filename)), str(error.strerror))

    found: list[Path] = []
    seen = 0
    for folder, folders, names in os.walk(path, onerror=failed, followlinks=True):
        folders[:] = [name for name in folders if not name.startswith(".")]
        found += [
            Path(folder, name)
            for name in names
            if name.lower().endswith(SUFFIXES) and not name.startswith((".", "~"))
        ]
        if (seen := seen + len(names) + 1) > FILES_MAX:
            raise FileRefused(Place(str(path)), f"holds over {FILES_MAX} files and directories")
    if not found:
        raise FileRefused(Place(str(path)), f"holds no file that ends in {', '.join(SUFFIXES)}")
    return sorted(found)


def _content_of(file: Path) -> bytes:
    """Read a file, up to one byte beyond the limit. Raises OSError."""
    if file.exists() and not file.is_file():  # A pipe would wait for ever.
        raise OSError(0, "Not a regular file")
    with file.open("rb") as opened:
        return opened.read(BYTES_MAX + 1)


def _is_key_set(document: Members) -> bool:
    keys = document.get("keys") if len(document) == 1 else None
    return isinstance(keys, list) and all(isinstance(key, dict) and "kty" in key for key in keys)


def _inner(outer: Members, key: str) -> Members:
    """Return a copy of the mapping under `key`, placed at the key's line. Raises FileRefused."""
    place, given = outer.places.get(key, outer.place), outer.get(key)
    if given is not None and not isinstance(given, Members):
        raise FileRefused(place, f"{key} must be a mapping, with lines of `name: value`")
    inner = Members(place)
    if given is not None:
        for name, value in given.items():
            inner.put(name, value, given.places[name])
    return inner


class _Reading:
    """Collects the manifests, Secrets and providers of the files that are read."""

    def __init__(self, opened: set[Path]) -> None:
        self._opened = opened
        self._bytes = 0
        self._parsed: dict[Path, list[Any]] = {}
        self._found: list[tuple[str, str, Members, str]] = []  # kind, name, spec, namespace
        self._secrets: dict[tuple[str, str], Members] = {}  # by namespace and name
        self._keys: list[Manifest] = []  # of the short form
        self._named: set[Path] = set()  # the files that are some entity's document
        self.providers: list[tuple[str, Members]] = []
        self.mistakes: list[FileRefused] = []  # each of one entity

    def take_all(self, path: Path) -> None:
        """Take the file, or those of the directory. Raises FileRefused."""
        unreadable: dict[Path, FileRefused] = {}
        for file in files_of(path):
            try:
                for document in self.documents(file, Place(str(file))):
                    self.take(document, file, file != path)
            except FileRefused as refused:
                unreadable[file] = refused
        for file, refusal in unreadable.items():
            if file not in self._named:
                raise refusal
            self.mistakes.append(refusal)

    def documents(self, file: Path, named_at: Place) -> list[Any]:
        if file not in self._parsed:
            self._opened.add(file)
            try:
                content = _content_of(file)
            except (OSError, ValueError) as error:
                whose = "" if named_at.file == str(file) else f"{file}: "
                cause = getattr(error, "strerror", error)
                raise FileRefused(named_at, f"{whose}{cause}") from error
            self._bytes += len(content)
            if self._bytes > BYTES_MAX:
                raise FileRefused(Place(str(file)), f"all files may have {BYTES_MAX} bytes")
            self._parsed[file] = documents(content, str(file))
        return self._parsed[file]

    def take(self, document: Any, file: Path, is_in_folder: bool) -> None:
        place = getattr(document, "place", Place(str(file), 1))
        if isinstance(document, Items):
            for each in document:
                self.take(each, file, is_in_folder)
        elif not isinstance(document, Members):
            raise FileRefused(place, f"expected a manifest, or {', '.join(_SECTIONS)}")
        elif "kind" in document or "apiVersion" in document:
            self._take_object(document, file)
        elif is_in_folder and _is_key_set(document):
            pass  # A provider names it.
        elif "Statement" not in document:
            self._take_short(document, file)
        elif not is_in_folder:
            raise FileRefused(place, "this is a policy; give the file or directory with its users")

    def manifests(self) -> Iterator[Manifest]:
        for kind, name, spec, namespace in self._found:
            try:
                secret = self._secret_of(name, spec, namespace) if kind == KEY else None
            except FileRefused as refused:
                self.mistakes.append(refused)
            else:
                yield Manifest(kind, name, spec, secret)
        yield from self._keys

    def _secret_of(self, key: str, spec: Members, namespace: str) -> dict[str, str]:
        wanted = secret_name(key, spec)
        found = self._secrets.get((namespace, wanted)) or self._secrets.get(("", wanted))
        if found is None:
            cause = f"{KEY} {key}: add the Secret {wanted}; only an operator makes one"
            raise FileRefused(place_of(spec, ["secretName"]), cause)
        try:
            return entries_of(found)
        except Flaw as flaw:
            raise FileRefused(place_of(found, flaw.path), str(flaw)) from None

    def _take_object(self, body: Members, file: Path) -> None:
        kind, version = str(body.get("kind")), str(body.get("apiVersion"))
        if kind.endswith("List") and "items" in body:
            self.take(body["items"], file, False)
            return
        if kind not in (*KINDS, "Secret"):
            is_ours = version.startswith("stator.dev") or kind.lower().startswith("access")
            if "kind" not in body or (is_ours and kind not in _OTHER_KINDS):
                cause = f"kind must be one of {', '.join(KINDS)}"
                raise FileRefused(place_of(body, ["kind"]), cause)
            return
        metadata = _inner(body, "metadata")
        name, namespace = metadata.get("name"), str(metadata.get("namespace") or "")
        if not isinstance(name, str):
            raise FileRefused(metadata.place, f"{kind} needs a metadata.name")
        if kind == "Secret":
            if self._secrets.setdefault((namespace, name), body) is not body:
                raise FileRefused(body.place, f"Secret {name} is there twice")
            return
        for member in body:
            if member not in _OBJECT_MEMBERS:
                raise FileRefused(body.places[member], f"{member} is unknown; is it of the spec?")
        self._add(kind, name, _inner(body, "spec"), file, namespace)

    def _take_short(self, document: Members, file: Path) -> None:
        for section in document:
            if section not in _SECTIONS:
                cause = f"expected a manifest with a kind, or {', '.join(_SECTIONS)}"
                raise FileRefused(document.places[section], cause)
            kind, named = _SECTIONS[section], _inner(document, section)
            for name, given in named.items():
                if kind == POLICY:
                    spec = Members(named.places[name])
                    spec.put("document", given, spec.place)
                    spec.put("boundsAccount", section == "accountPolicies", spec.place)
                else:
                    spec = _inner(named, name)
                if kind == USER and "keys" in spec:
                    self._take_keys(name, spec.pop("keys"), spec.places.pop("keys"))
                self._add(kind, name, spec, file, "")

    def _take_keys(self, user: str, keys: Any, place: Place) -> None:
        for key in keys if isinstance(keys, list) else [keys] if keys else []:
            has_id = isinstance(key, Members) and isinstance(key.get("id"), str)
            if not has_id or not isinstance(key.get("secret"), str):
                cause = "a key needs an id and a secret"
                self.mistakes.append(FileRefused(getattr(key, "place", place), cause))
            if not has_id:
                continue
            spec = Members(key.place)
            for name in [each for each in key if each not in ("id", "secret")]:
                spec.put(name, key[name], key.places[name])
            spec.put("user", user, key.place)
            secret = {KEY_ID: key["id"], SECRET_KEY: key.get("secret")}
            self._keys.append(Manifest(KEY, key["id"], spec, secret))

    def _add(self, kind: str, name: str, spec: Members, file: Path, namespace: str) -> None:
        member = _DOCUMENT_OF.get(kind, "")
        given = spec.get(member)
        if isinstance(given, str) and (named := _FILE_NAME.fullmatch(given.strip())):
            beside = file.parent / (named[1] or named[2])
            try:
                found = self._document_in(beside, kind, spec.places[member])
                spec.put(member, found, found.place)
            except FileRefused as refused:  # The file's name stays, which is a flaw of the entity.
                self.mistakes.append(refused)
        if kind == _PROVIDER:
            self.providers.append((name, spec))
        else:
            self._found.append((kind, name, spec, namespace))

    def _document_in(self, file: Path, kind: str, named_at: Place) -> Members:
        self._named.add(file)
        found = self.documents(file, named_at)
        if len(found) != 1 or not isinstance(found[0], Members):
            what = "key set" if kind == _PROVIDER else "policy"
            raise FileRefused(Place(str(file)), f"must hold one {what}")
        return found[0]


def _provider_name(url: str) -> str:
    return url.removeprefix("https://").rstrip("/")


def _provider_of(name: str, spec: Members, number: str) -> dict[str, Any]:
    """Return a token issuer's members in a declaration. Raises FileRefused.

    On Kubernetes the operator supplies the cluster's issuer.
    """

    def refused(member: str, cause: str) -> FileRefused:
        return FileRefused(place_of(spec, [member]), f"provider {name}: {cause}")

    for member in spec.keys() - {"audiences", "jwks"}:
        raise refused(member, f"there is no member {member}, only audiences and jwks")
    audiences, jwks = spec.get("audiences"), spec.get("jwks")
    if not audiences:
        raise refused("audiences", "give it audiences: a token must have one of them as its aud")
    text = jwks if isinstance(jwks, str) else json.dumps(jwks)
    members = {"audiences": [audiences] if isinstance(audiences, str) else audiences, "jwks": text}
    for problem in read_declaration({"providers": {name: members}}, number)[1]:
        raise refused(problem.message.partition(":")[0], problem.message)
    if not web_tokens.public_keys(text):
        cause = f"jwks must be a key set with a public key for {', '.join(web_tokens.ALGORITHMS)}"
        raise refused("jwks", cause)
    return members
