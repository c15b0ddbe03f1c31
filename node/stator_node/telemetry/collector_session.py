"""Has OpenTelemetry's exporters verify a collector as Stator's other clients would.

By themselves they trust only their libraries' public authorities, and so not a pool's `caBundle`.
A variable that names the exporter's own authorities replaces all others, as OpenTelemetry says.
"""

from __future__ import annotations

import os
import ssl
from collections.abc import Callable
from pathlib import Path
from typing import Any, Literal

from requests import Session
from requests.adapters import HTTPAdapter
from requests.utils import DEFAULT_CA_BUNDLE_PATH

from stator_node.http_client import client_context, empty_context

Signal = Literal["TRACES", "METRICS"]


class _Adapter(HTTPAdapter):
    """requests loads the exporter's authorities and client certificate into the context."""

    def __init__(self, new_context: Callable[[], ssl.SSLContext]) -> None:
        self._new_context = new_context
        super().__init__()

    def init_poolmanager(self, *arguments: Any, **options: Any) -> None:
        super().init_poolmanager(*arguments, **options, ssl_context=self._new_context())

    def proxy_manager_for(self, proxy: str, **options: Any) -> Any:
        if proxy not in self.proxy_manager:
            options["ssl_context"] = self._new_context()
            if proxy.startswith("https:"):
                options["proxy_ssl_context"] = self._new_context()
        return super().proxy_manager_for(proxy, **options)

    def cert_verify(self, conn: Any, url: Any, verify: Any, cert: Any) -> None:
        """urllib3 loads no authorities into a proxy's context."""
        super().cert_verify(conn, url, verify, cert)
        if conn.proxy_config and (of_proxy := conn.proxy_config.ssl_context):
            of_proxy.load_verify_locations(conn.ca_certs, conn.ca_cert_dir)


def session_for(signal: Signal) -> Session | None:
    """Return None if the environment names a plugin that makes the session."""
    if _has_plugin("HTTP", signal):
        return None
    has_own = _has_own_authorities(signal, "REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE")
    session = Session()
    session.mount("https://", _Adapter(empty_context if has_own else client_context))
    return session


def grpc_roots_for(signal: Signal) -> bytes | None:
    """Return the authorities in PEM, or None if the environment has gRPC's. Raises OSError."""
    has_own = _has_own_authorities(signal, "GRPC_DEFAULT_SSL_ROOTS_FILE_PATH")
    if has_own or _has_plugin("GRPC", signal):
        return None
    paths = ssl.get_default_verify_paths()
    names = filter(None, (DEFAULT_CA_BUNDLE_PATH, paths.openssl_cafile, paths.cafile))
    files = filter(Path.is_file, map(Path, dict.fromkeys(names)))
    return b"\n".join(map(Path.read_bytes, files))


def _has_plugin(protocol: str, signal: Signal) -> bool:
    parts = protocol, f"{protocol}_{signal}"
    return any(os.getenv(f"OTEL_PYTHON_EXPORTER_OTLP_{it}_CREDENTIAL_PROVIDER") for it in parts)


def _has_own_authorities(signal: Signal, *of_library: str) -> bool:
    names = "OTEL_EXPORTER_OTLP_CERTIFICATE", f"OTEL_EXPORTER_OTLP_{signal}_CERTIFICATE"
    return any(map(os.getenv, (*names, *of_library)))
