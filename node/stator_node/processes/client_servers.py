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
from stator_node.api.grpc.limits import GrpcLimits
from stator_node.api.grpc.server import GrpcServer
from stator_node.api.http import clock_endpoint
from stator_node.api.http.connection_server import Sockets
from stator_node.api.http.cors import ANY, THIS_MACHINE, Cors
from stator_node.api.http.limits import HttpLimits
from stator_node.api.http.request import ExtraEndpoint
from stator_node.api.http.server import HttpServer
from stator_node.api.server_certificate import CertificateRefused, ServerCertificate
from stator_node.api.sigv4 import SignatureVerifier
from stator_node.engine.storage.memory_budget import MIB, PROCESS_BYTES, allowance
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
SPARE_BYTES_MIN = 128 * MIB  # The largest request needs about as much.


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
        verifier = SignatureVerifier(access_keys, clock, account=settings.account)
        tracing = Tracing(settings.telemetry)
        executor = tracing.before(executor)
        is_open = access_keys.accepts_any or clock_endpoint.PATH in (extra_endpoints or ())
        cors = _cors(settings, is_open)
        spare_bytes = _spare_bytes(settings)
        admission = Admission(spare_bytes)
        grpc_limits = GrpcLimits(held_bytes_max=spare_bytes // 2)
        make_http = partial(
            HttpServer,
            executor,
            verifier,
            clock,
            region=settings.region,
            extra_endpoints=extra_endpoints,
            cors=cors,
            deduplicate_retries=settings.deduplicate_retries,
            sample=tracing.sample,
            turned_away=turned_away,
            limits=HttpLimits(held_bytes_max=spare_bytes // 4),
            admission=admission,
        )
        http = make_http()

        def make_services(address: str) -> GrpcServices:
            from stator_node.api.grpc.callers import Callers
            from stator_node.api.grpc.services import GrpcServices

            callers = Callers(
                access_keys,
                clock,
                account=settings.account,
                region=settings.region,
                address=address,
                is_tls=certificate is not None,
                bearers=None if directory is None else Bearers(directory, clock),
                admits_page=cors.admits,
            )
            return GrpcServices(
                executor,
                callers,
                table_clock or clock,
                limits=grpc_limits,
                deduplicate_retries=settings.deduplicate_retries,
                sample=tracing.sample,
                turned_away=turned_away,
                admission=admission,
            )

        grpc = machine.part(GrpcServer)(
            make_services, grpc_limits, credentials=certificate and certificate.credentials
        )
        grpc_port = await _listen(settings, http, grpc, certificate, earlier)
        renewal = None if certificate is None else periodic.start(certificate.run)
        servers = make_http, http, grpc, grpc_port
        return cls(settings, *servers, access_keys.accepts_any, tracing, certificate, renewal)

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


def _spare_bytes(settings: LocalSettings | GatewaySettings) -> int:
    """Return the memory for requests and answers. `stator local` has its data in the rest."""
    spare = allowance(settings.memory) - PROCESS_BYTES
    return max(SPARE_BYTES_MIN, spare * 3 // 8 if isinstance(settings, LocalSettings) else spare)


def _cors(settings: LocalSettings | GatewaySettings, is_open: bool) -> Cors:
    """By default any page may call, as at AWS, but only where it needs a secret."""
    if settings.cors_origins is not None:
        return Cors(settings.cors_origins)
    return Cors(THIS_MACHINE if is_open else (ANY,))
