"""A gateway's cache, put together: its contents, its stages and its ports."""

from __future__ import annotations

import asyncio
import socket
import ssl
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING

from stator_core.features.cache.contents import Contents
from stator_core.features.cache.messages import Member
from stator_core.features.cache.rules import CacheNode, CacheRules, cache_arn
from stator_node import machine
from stator_node.api.access_keys import AccessKeys
from stator_node.api.http.server import HttpServer
from stator_node.engine.cluster_client.partition_call import PartitionCalls
from stator_node.engine.commit.group_commit import GroupCommit
from stator_node.engine.routing.index_waits import IndexWaits
from stator_node.engine.routing.router import ClusterRouter
from stator_node.features.access.accounts.account_cache import AccountCache
from stator_node.features.cache.authorization import DaxAuthorizer
from stator_node.features.cache.counters import Counters
from stator_node.features.cache.flags import CacheSettings
from stator_node.features.cache.freshness import Freshness, OneProcess
from stator_node.features.cache.metrics import CacheMetrics
from stator_node.features.cache.stage import CacheStage, LeaderCalls
from stator_node.features.cache.subscription import Subscription
from stator_node.interfaces import Executor
from stator_node.listening import reachable
from stator_node.printing import host_and_port
from stator_node.roles.gateway import GatewayRole
from stator_node.roles.role import cannot_listen

if TYPE_CHECKING:
    from stator_node.features.cache.dax.server import DaxServer


class GatewayCache:
    """A gateway's cache. Its `rules` are the flags'. It can be configured before it is attached."""

    _role: GatewayRole
    _freshness: Freshness

    def __init__(self, settings: CacheSettings, host: str, *, is_tls: bool) -> None:
        self.rules = settings.rules
        self.contents = Contents(settings.rules)
        self.counters = Counters()
        self._settings = settings
        self._host = host
        self._is_tls = is_tls
        self._subscription: Subscription | None = None
        self._authorizer: DaxAuthorizer | None = None
        self._dax: DaxServer | None = None
        self._http: HttpServer | None = None
        self._own = CacheNode(0, "", "", 0)

    def attach_local(self, role: GatewayRole, directory: AccountCache, commit: GroupCommit) -> None:
        self._own = CacheNode(machine.chance().getrandbits(31), "zone-1", "", 0)
        self._freshness = OneProcess(commit, self.contents)
        self._attach(role, directory)

    def attach_to_cluster(
        self, role: GatewayRole, directory: AccountCache, calls: PartitionCalls
    ) -> None:
        self._own = CacheNode(int(calls.chance() * 2**31), calls.view.links.hello.zone, "", 0)
        parts = calls.view, role.clock, self.contents, self.counters
        self._freshness = self._subscription = Subscription(*parts, self._member())
        role.run(self._subscription.run)
        waits = IndexWaits(calls)
        at_leaders = ClusterRouter(calls.view, LeaderCalls(calls), {}, index_waits=waits)
        self._attach(role, directory, at_leaders, waits)

    def _attach(
        self,
        role: GatewayRole,
        directory: AccountCache,
        at_leaders: Executor | None = None,
        index_waits: IndexWaits | None = None,
    ) -> None:
        self._role = role
        stage = partial(
            CacheStage,
            role,
            self.contents,
            self._freshness,
            self.counters,
            at_leaders=at_leaders,
            index_waits=index_waits,
        )
        role.add_stage("cache", stage)
        role.ports.append(self)
        if self._settings.dax_port is not None:
            self._authorizer = DaxAuthorizer(role, directory, self._arn)
            role.add_stage("DAX authorization", self._authorizer.before)
        metrics = CacheMetrics(self.contents, self.counters, role.clock, socket.gethostname())
        role.add_metrics(metrics.families)
        role.sources.add_samples(metrics.samples)

    async def open(
        self, keys: AccessKeys, make_http: Callable[..., HttpServer], tls: ssl.SSLContext | None
    ) -> None:
        settings = self._settings
        if settings.http_port is not None:
            http = make_http(cache="http")
            with cannot_listen(self._host, settings.http_port, "--cache-port"):
                await http.start(self._host, settings.http_port, tls=tls)
            self._http = http
        if settings.dax_port is not None:
            dax = self._dax_server(keys)
            with cannot_listen(self._host, settings.dax_port, "--dax-port"):
                await dax.start(self._host, settings.dax_port, tls)
            self._dax = dax
            host, port = settings.dax_address or ("", 0)
            self._own = self._own._replace(host=host, port=port or dax.port)
            self._announce()

    async def close(self, grace_seconds: float) -> None:
        if self._subscription is not None:
            self._subscription.leave()
        servers = self._http, self._dax
        await asyncio.gather(*(each.stop(grace_seconds) for each in servers if each is not None))

    def where(self) -> str:
        servers = {"dax": self._dax, "http": self._http}
        urls = [
            f"{scheme}{'s' * self._is_tls}://{host_and_port(self._host, server.port)}"
            for scheme, server in servers.items()
            if server is not None
        ]
        return f"The cache is at {' and '.join(urls)}"

    def roster(self) -> list[CacheNode]:
        """Return this node, and then the other nodes that have told their address."""
        return [self._own, *(each for each in self._freshness.others() if each.host)]

    # For `aws dax`, where the process has the control role too.

    def configure(self, rules: CacheRules) -> None:
        if rules != self.contents.rules:
            self.contents.rules = rules
            self.clear()
            self._announce()
            if self._authorizer is not None:
                self._authorizer.forget()

    def clear(self) -> None:
        self.contents.clear()

    def endpoint(self) -> tuple[str, int, bool]:
        """Return the DAX port's host and number, and whether it speaks TLS."""
        return self._own.host or reachable(self._host), self._own.port, self._is_tls

    def _dax_server(self, keys: AccessKeys) -> DaxServer:
        from stator_node.features.cache.dax import methods, server

        assert self._authorizer is not None
        admit, keep = self._authorizer.admit, self.contents.entries.keep_encoded
        context = methods.DaxContext(self._role, keys, admit, self.roster, keep, self.counters)
        return server.DaxServer(context)

    def _arn(self) -> str:
        settings = self._role.settings
        return cache_arn(settings.region, settings.account, self.contents.rules.name)

    def _member(self) -> Member:
        return Member(self.contents.rules.name, self._own)

    def _announce(self) -> None:
        if self._subscription is not None:
            self._subscription.member = self._member()
