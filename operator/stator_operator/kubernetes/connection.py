"""Loads the address and credentials of the Kubernetes API, and keeps them fresh.

In: the ServiceAccount of the pod that this runs in, or else the files that KUBECONFIG names, as the
`kubernetes` package loads them. Out: its client, for `api.py`. `watches.py` has kopf log in with
the same configuration, so there is one source of it. With a ServiceAccount no file is written.

A ServiceAccount's token and the authority of the API server's certificate are replaced on the disk
long before they end, so they are read again every minute, and at once when the API server takes the
token no more, or shows a certificate that does not fit. What cannot be read then is kept as it was.
"""

from __future__ import annotations

import contextlib
import math
import os
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Final

import aiohttp
import yaml
from kubernetes.aio.client import ApiClient, Configuration
from kubernetes.aio.config import ConfigException, incluster_config, kube_config

from stator_core.tls_verification import verify_flags
from stator_operator.clock import elapsed

TOKEN_SECONDS = 60.0  # and of all else that is read
# Under this key a configuration's `api_key` holds the whole value of the header Authorization.
AUTHORIZATION: Final = "BearerToken"
# What is not there, not readable, or not of the form that it should have.
_UNUSABLE = (OSError, ValueError, TypeError, AttributeError, KeyError, ConfigException)


class NoCluster(Exception):
    """Nothing here says where a Kubernetes API is. The text says what was looked for."""


async def load_configuration() -> Configuration:
    """Load the API's address and the credentials for it. Raises NoCluster."""
    found = _of_service_account() or await _of_kubeconfig(_kubeconfig_paths())
    # A token's file may end with a newline, which no header may hold.
    found.api_key = {name: value.strip() for name, value in found.api_key.items()}
    # Requests take the way of kopf's watches, which heed no proxy of the environment.
    found.client_session_kwargs = {"trust_env": False}
    return found


def _new_client(configuration: Configuration) -> ApiClient:
    # Python verifies strictly, and kubectl does not: the authorities of older EKS and MicroK8s
    # clusters lack extensions that strict verification asks for. Chain and name are still verified.
    client = ApiClient(configuration)
    context = client.rest_client.ssl_context
    context.verify_flags = verify_flags(context.verify_flags)
    return client


def _of_service_account() -> Configuration | None:
    if not os.path.exists(incluster_config.SERVICE_TOKEN_FILENAME):
        return None
    found = Configuration()
    try:
        # The package's own refreshing leaves the authority out, and fails while a file is away.
        incluster_config.load_incluster_config(found, try_refresh_token=False)
    except _UNUSABLE as error:
        raise NoCluster(f"the ServiceAccount cannot be used: {error!r}") from error
    return found


def _kubeconfig_paths() -> str:
    paths = os.environ.get("KUBECONFIG") or "~/.kube/config"
    if not any(os.path.exists(os.path.expanduser(each)) for each in paths.split(os.pathsep)):
        raise NoCluster("no Kubernetes: no ServiceAccount is mounted, and KUBECONFIG names no file")
    return paths


async def _of_kubeconfig(paths: str) -> Configuration:
    found = Configuration(host="")
    try:
        # Of several files the first chooses the cluster, as for kubectl. The package asks the last.
        files = kube_config.KubeConfigMerger(paths).config_files.values()
        context = next(filter(None, (each.get("current-context") for each in files)), None)
        await kube_config.load_kube_config(paths, context, found, persist_config=False)
    except ConfigException as error:
        # After the file's name it quotes the whole entry, with its secrets.
        raise NoCluster(f"the kubeconfig cannot be used: {str(error).partition('/{')[0]}") from None
    except (*_UNUSABLE, yaml.YAMLError, aiohttp.ClientError) as error:
        raise NoCluster(f"the kubeconfig cannot be used: {error!r}") from error
    if not found.host:
        raise NoCluster("the kubeconfig cannot be used: its cluster names no server")
    return found


class Connection:
    """A client for what `load` answers, not older than a minute. Each has its own sockets."""

    def __init__(
        self,
        load: Callable[[], Awaitable[Configuration]] = load_configuration,
        clock: Callable[[], float] = elapsed,
    ) -> None:
        self._load = load
        self._clock = clock
        self._since = -math.inf
        self._made_of: tuple[object, ...] = ()
        # The newest is the last. The one before it stays open for requests that are on their way.
        self._clients: list[ApiClient] = []

    async def client(self) -> ApiClient:
        """Return the client, a new one if address or certificates have changed.

        Raises NoCluster until there is one.
        """
        if not self._clients:
            await self._read()
        elif self._clock() - self._since >= TOKEN_SECONDS:
            with contextlib.suppress(NoCluster):
                await self._read()
        return self._clients[-1]

    def refused(self) -> None:
        """Reload everything before the next request, because one side has refused the other."""
        self._since = -math.inf

    async def close(self) -> None:
        while self._clients:
            await self._clients.pop().close()

    async def _read(self) -> None:
        self._since = self._clock()
        found = await self._load()
        if self._clients and self._clients[-1].configuration.host == found.host:
            self._clients[-1].configuration.api_key = found.api_key
        try:
            made_of = _made_of(found)
            if not self._clients or made_of != self._made_of:
                self._clients.append(_new_client(found))
                self._made_of = made_of
        except _UNUSABLE as error:
            raise NoCluster(f"its certificates cannot be used: {error!r}") from error
        if len(self._clients) > 2:
            await self._clients.pop(0).close()


def _made_of(found: Configuration) -> tuple[object, ...]:
    """Return the settings that a client keeps for its whole life. Raises OSError."""
    paths = (found.ssl_ca_cert, found.cert_file, found.key_file)
    read = [None if path is None else Path(path).read_bytes() for path in paths]
    return (*read, found.host, found.proxy, found.tls_server_name, found.verify_ssl)
