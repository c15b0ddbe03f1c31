"""What access adds to each role: control keeps the account, and gateways authorize and audit."""

from __future__ import annotations

import os
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from stator_core.features.access.accounts import actions, former_names
from stator_core.features.access.authorization.lookups import LOOK_UP
from stator_core.features.access.authorization.required import KEPT_TABLE
from stator_core.located import FileRefused
from stator_core.model.policies.bindings import bound_text
from stator_core.model.tables.table import Table
from stator_node.api.access_keys import AccessKeys, AccessKeysRefused, holds_keys
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.storage.records import Records
from stator_node.features.access.accounts.account_cache import AccountCache
from stator_node.features.access.accounts.account_store import AccountStore, archived_account
from stator_node.features.access.authorization.authorizer import Authorizer
from stator_node.features.access.authorization.definitions import GatewayParts, Place
from stator_node.features.access.authorization.guarded_tables import GUARD, GuardRequests, guard
from stator_node.features.access.authorization.policy_warnings import warn_forever
from stator_node.features.access.authorization.resource_lookup import MESSAGE, ResourceLookup
from stator_node.features.access.flags import access_of
from stator_node.features.access.sessions.keys import SessionKeys
from stator_node.features.access.sessions.service import TokenService
from stator_node.interfaces import Caller, Executor
from stator_node.roles.feature import Feature
from stator_node.roles.role import CannotStart
from stator_node.roles.settings import GatewaySettings, LocalSettings

if TYPE_CHECKING:
    from stator_core.features.access.authorization.required import Readers
    from stator_node.engine.cluster_client.partition_call import PartitionCalls
    from stator_node.features.access.manifests.file_watcher import AccessFiles
    from stator_node.roles.control import ClusterData, ControlRole, LocalData
    from stator_node.roles.gateway import GatewayRole


class Access(Feature):
    operations = actions.OPERATIONS
    keys: AccessKeys  # by which the servers verify signatures
    account: AccountStore  # of the present control role

    def __init__(self) -> None:
        self.directory: AccountCache | None = None  # the account as this process knows it
        self._files: AccessFiles | None = None

    def prepare_gateway(self, settings: LocalSettings | GatewaySettings) -> None:
        try:
            self.keys = AccessKeys.load(settings.access_keys, os.environ)
        except AccessKeysRefused as error:
            raise CannotStart(str(error)) from error
        if (path := access_of(settings).files) is not None:
            self._files = _access_files(path, settings.account)
            if self.keys.accepts_any:  # Or a key that is taken out would be an administrator's.
                self.keys = AccessKeys({})

    def _is_administrators(self, access_key_id: str) -> bool:
        key = self.keys.find(access_key_id)
        return key is not None and key.principal is None

    def permissions(self) -> Readers:
        from stator_core.features.access.authorization.operations import READERS

        return READERS

    def readers(self) -> Readers:
        """Return the readers of permissions for the operations of all features."""
        return {name: it for each in self.of_process for name, it in each.permissions().items()}

    def control(self, role: ControlRole) -> None:
        parts = role.store, role.life.storage_failed, role.clock, role.settings.account
        self.account = account = AccountStore(
            *parts, directory=self.directory, resource_policies=partial(_resource_policies, role)
        )
        self.directory = account.directory
        role.operations |= account.operations()
        role.life.is_outdated = lambda it: former_names.is_outdated(account.account, it.revision)
        role.requests[OperationCode.ACCOUNT] = account.tell
        role.archived["account"] = archived_account(account)
        role.inherits.append(account.inherit)
        role.run(account.run)
        role.at_stop(account.save_uses)
        role.run(partial(warn_forever, lambda: account.account, role.catalog.tables))
        if self._files is not None:
            self._files.hand_to(account, self._is_administrators)
            role.run(self._files.run)
        resources = ResourceLookup(
            role.catalog.tables, role.settings.region, role.finders, role.ask_region
        )
        role.internal[LOOK_UP] = role.deferred.before(resources.look_up)  # They add finders.
        role.internal[GUARD] = partial(guard, role.catalog, role.life)
        role.listeners[MESSAGE] = resources.receive
        role.deferred.add(partial(_guard_kept_tables, role, account), ())

    def local_control(self, role: ControlRole, data: LocalData) -> None:
        self.control(role)
        if access_of(role.settings).audit is not None:
            _keep_deletions(role)

    def cluster_control(self, role: ControlRole, data: ClusterData) -> None:
        self.control(role)
        role.run(self.account.keep_secret)
        _keep_deletions(role)  # A supervisor does not know whether its gateways have an audit.

    def cluster_gateway(self, role: GatewayRole, calls: PartitionCalls) -> None:
        from stator_node.features.access.wiring import fetched_account

        self.directory = self.directory or fetched_account(role, calls)
        self.directory.is_incomplete = lambda: calls.view.links.hello.incarnation.is_provisional
        self.gateway(role)

    def gateway(self, role: GatewayRole) -> None:
        directory = self.directory
        assert directory is not None
        self.keys.join(directory)
        role.checks_keys = not self.keys.accepts_any
        sessions = SessionKeys(self.keys, role.clock)
        directory.sessions = sessions.find
        role.add_stage("authorization", partial(_authorization, role, directory, self))
        role.add_stage(
            "sessions", lambda inner: TokenService(inner, directory.account, sessions, role.clock)
        )
        if (audit := access_of(role.settings).audit) is not None:
            from stator_node.features.access.audit.stage import auditor

            role.add_stage("audit", partial(auditor, role, audit))


def _resource_policies(role: ControlRole) -> Iterator[tuple[str, str]]:
    for table in (*role.catalog.tables.values(), *role.catalog.deleted.values()):
        yield from ((table.name, bound_text(it.document, it.revision)) for it in table.policies)


def _keep_deletions(role: ControlRole) -> None:
    from stator_node.features.access.audit import deletions

    records = Records(role.store, deletions.KIND, role.life.storage_failed)
    unaudited = deletions.UnauditedDeletions(records, role.clock)
    role.life.deletions.audit = unaudited.add
    role.internal[deletions.TAKE] = unaudited.take


def _guard_kept_tables(role: ControlRole, store: AccountStore) -> None:
    from stator_core.features.access.authorization import deleted_tables

    def check_name(kept: Table, table: Table) -> list[str]:
        if table.name != kept.name:
            deleted_tables.check_new_name(store.account, kept, table)
        return []

    role.before_undeletion.append(check_name)
    role.finders[KEPT_TABLE] = lambda asked: deleted_tables.resources_of(
        [*role.catalog.deleted.values(), *role.catalog.tables.values()], asked
    )


def _access_files(path: Path, account: str) -> AccessFiles:
    """Read the `--access` files before anything is started. Raises CannotStart."""
    from stator_node.features.access.manifests.file_watcher import AccessFiles

    try:
        return AccessFiles(path, account)
    except FileRefused as refused:
        hint = ". This looks like a file of access keys: give it to --access-keys, not to --access"
        raise CannotStart(f"{refused}{hint if holds_keys(path) else ''}") from None


def _authorization(
    role: GatewayRole, directory: AccountCache, access: Access, inner: Executor
) -> Executor:
    settings, regions = role.settings, role.settings.regions
    others = regions.others if regions else None
    place = Place(settings.account, settings.region, others, settings.strict, role.checks_keys)
    look_up = role.control.operation(LOOK_UP)
    parts = role.known, directory, place, role.clock, access.readers
    own = Caller("stator", settings.account, settings.region)
    guards = GuardRequests(role.known, role.control.operation(GUARD), own)
    role.run(guards.run)
    asking = role.turned_away, look_up, role.read_catalog is not None
    return Authorizer(inner, GatewayParts(*parts, *asking, guard=guards.note))
