"""Opens and closes the HTTP and gRPC servers together, for every way to run a gateway.

`serving.py` gives it an executor and the settings. It also prints the line that says that the ports
are served. Invariant: either both servers are open or none.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING

from stator_node import machine, periodic
from stator_node.api.access_keys import AccessKeys
from stator_node.api.admission import Admission
from stator_node.api.grpc.server import GrpcServer
from stator_node.api.http import clock_endpoint
from stator_node.api.http.connection_server import Sockets
from stator_node.api.http.cors import ANY, THIS_MACHINE, Cors
from stator_node.api.http.request import ExtraEndpoint
from stator_node.api.http.server import HttpServer
from stator_node.api.server_certificate import CertificateRefused, ServerCertificate
from stator_node.api.sigv4 import SignatureVerifier
from stator_node.features.access.accounts.account_cache import AccountCache
from stator_node.features.access.sessions.bearers import Bearers
from stator_node.interfaces import Clock, Executor, RefusalCallback, ignore_refusal
from stator_node.listening import reachable
from stator_node.printing import announce, host_and_port
from stator_node.processes.tracing import Tracing
from stator_node.roles.role import CannotStart, cannot_listen, cannot_start
from stator_node.roles.settings import GatewaySettings, LocalSettings

if TYPE_CHECKING:
    from stator_node.api.grpc.services import GrpcServices

DRAIN_SECONDS = 10.0


@dataclass(frozen=True, slots=True)
class ClientServers:
    """The open HTTP and gRPC servers."""

    settings: LocalSettings | GatewaySettings
    make_http: Callable[..., HttpServer]  # for another port
    http: HttpServer
    grpc: GrpcServer
    grpc_port: int
    accepts_any: bool
    tracing: Tracing
    certificate: ServerCertificate | None = None  # that clients are shown
    renewal: asyncio.Task[None] | None = None  # of it
    further_lines: list[str] = field(default_factory=list)  # that follow the ready line

    @classmethod
    async def open(
        cls,
        settings: LocalSettings | GatewaySettings,
        executor: Executor,
        access_keys: AccessKeys,
        clock: Clock,
        extra_endpoints: Mapping[bytes, ExtraEndpoint] | None = None,
        directory: AccountCache | None = None,
        turned_away: RefusalCallback = ignore_refusal,
        earlier: Sockets | None = None,
        table_clock: Clock | None = None,
    ) -> ClientServers:
        """Listen on both ports. `earlier` is a former HTTP server's. Raises CannotStart.

        `table_clock` is the engine's, which `--test-clock` moves. It dates a call's arrival.
        """
        with cannot_start(CertificateRefused):
            certificate = None if settings.https is None else ServerCertificate(settings.https)
        account, region = settings.account, settings.region
        verifier = SignatureVerifier(access_keys, clock, account=account)
        tracing = Tracing(settings.telemetry)
        executor = tracing.before(executor)
        is_open = access_keys.accepts_any or clock_endpoint.PATH in (extra_endpoints or ())
        cors = _cors(settings, is_open)
        make_http = partial(
            HttpServer,
            executor,
            verifier,
            clock,
            region=region,
            extra_endpoints=extra_endpoints,
            cors=cors,
            deduplicate_retries=settings.deduplicate_retries,
            sample=tracing.sample,
            turned_away=turned_away,
        )
        admission = Admission()
        http = make_http(admission=admission)

        def make_services(address: str) -> GrpcServices:
            from stator_node.api.grpc.callers import Callers
            from stator_node.api.grpc.services import GrpcServices

            callers = Callers(
                access_keys,
                clock,
                account=account,
                region=region,
                address=address,
                is_tls=certificate is not None,
                bearers=None if directory is None else Bearers(directory, clock),
                admits_page=cors.admits,
            )
            return GrpcServices(
                executor,
                callers,
                table_clock or clock,
                deduplicate_retries=settings.deduplicate_retries,
                sample=tracing.sample,
                turned_away=turned_away,
                admission=admission,
            )

        grpc = machine.part(GrpcServer)(
            make_services, credentials=certificate and certificate.credentials
        )
        grpc_port = await _listen(settings, http, grpc, certificate, earlier)
        renewal = None if certificate is None else periodic.start(certificate.run)
        accepts_any = access_keys.accepts_any
        servers = make_http, http, grpc, grpc_port
        return cls(settings, *servers, accepts_any, tracing, certificate, renewal)

    @property
    def own_url(self) -> str:
        """Where a program on this machine reaches HTTP."""
        return self._url(reachable(self.settings.host))

    def _url(self, host: str) -> str:
        scheme = "http" if self.settings.https is None else "https"
        return f"{scheme}://{host_and_port(host, self.http.port)}"

    def say_ready(self, where: str) -> None:
        """Print the line that people read and scripts wait for. `where` says where the data is."""
        host = self.settings.host
        url = self._url(host)
        keys = "any access key is taken" if self.accepts_any else "signatures are verified"
        further = "".join(f"\n{line}" for line in self.further_lines)
        announce(
            f"Stator is ready: {url} (gRPC {host_and_port(host, self.grpc_port)}), "
            f"{where}, {keys}.\n"
            f"Try: aws dynamodb list-tables --endpoint-url {self.own_url}{further}"
        )

    async def close(self) -> None:
        """Take no new requests, let the running ones finish."""
        if self.renewal is not None:
            self.renewal.cancel()
        await asyncio.gather(self.http.stop(DRAIN_SECONDS), self.grpc.stop(DRAIN_SECONDS))
        await self.tracing.close()


async def _listen(
    settings: LocalSettings | GatewaySettings,
    http: HttpServer,
    grpc: GrpcServer,
    certificate: ServerCertificate | None,
    earlier: Sockets | None,
) -> int:
    """Open both ports or neither, and return gRPC's. Raises CannotStart."""
    tls = None if certificate is None else certificate.context
    with cannot_listen(settings.host, settings.port, "--port"):
        await http.start(settings.host, settings.port, tls=tls, earlier=earlier)
    try:
        with cannot_listen(settings.host, settings.grpc_port, "--grpc-port"):
            return await grpc.start(settings.host, settings.grpc_port)
    except CannotStart:
        await http.stop(0.0)
        raise


def _cors(settings: LocalSettings | GatewaySettings, is_open: bool) -> Cors:
    """By default any page may call, as at AWS, but only where it needs a secret."""
    if settings.cors_origins is not None:
        return Cors(settings.cors_origins)
    return Cors(THIS_MACHINE if is_open else (ANY,))
