"""Makes the features of a process: one of each that `features/__init__.py` lists."""

from __future__ import annotations

from importlib import import_module

from stator_node.features import FEATURES
from stator_node.features.access.feature import Access
from stator_node.features.encryption.feature import EncryptionAtRest
from stator_node.features.triggers.feature import Triggers
from stator_node.roles.feature import Feature
from stator_node.roles.settings import GatewaySettings, LocalSettings, ServerSettings


class Features:
    """A process opens its directory through `encryption`, and gets access keys from `access`."""

    def __init__(self, settings: ServerSettings | None = None) -> None:
        """Make all features, which read their files if `settings` are given. Raises CannotStart."""
        self.all: list[Feature] = []
        for name, kind in FEATURES.items():
            feature = getattr(import_module(f"stator_node.features.{name}.feature"), kind)()
            feature.of_process = self.all
            self.all.append(feature)
        find = self.all[0].find
        self.encryption, self.access = find(EncryptionAtRest), find(Access)
        self.triggers = find(Triggers)
        if settings is not None:
            for feature in self.all:
                feature.prepare(settings)
                if isinstance(settings, LocalSettings | GatewaySettings):
                    feature.prepare_gateway(settings)

    def names(self) -> list[str]:
        """Return the names of the operations that gateways pass on to the control role."""
        return [name for feature in self.all for name in feature.operations]
