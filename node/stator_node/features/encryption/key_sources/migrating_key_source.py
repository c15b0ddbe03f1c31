"""The `KeySource` that migrates from a key file to a KMS, like a rotation, if both flags are set.

The KMS wraps. The file unwraps what it once wrapped, and keeps the named keys that have no plugin.
"""

from __future__ import annotations

from stator_node.features.encryption.key_sources.key_source import KeySource, KeyUnknown, Wrapped
from stator_node.features.encryption.key_sources.kms_plugin import PREFIX


class MigratingKeySource:
    def __init__(self, file: KeySource, kms: KeySource) -> None:
        self._file = file
        self._kms = kms

    def check(self, name: str) -> None:
        self._source_of(name).check(name)

    def version(self, name: str) -> str:
        return self._source_of(name).version(name)

    def wrap(self, name: str, secret: bytes) -> Wrapped:
        return self._source_of(name).wrap(name, secret)

    def unwrap(self, name: str, wrapped: Wrapped) -> bytes:
        source = self._kms if wrapped.version.startswith(PREFIX) else self._file
        return source.unwrap(name, wrapped)

    def _source_of(self, name: str) -> KeySource:
        try:
            self._kms.check(name)
        except KeyUnknown:
            return self._file
        return self._kms
