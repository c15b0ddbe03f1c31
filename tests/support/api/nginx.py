"""nginx with TLS before gateways' gRPC ports, with its default limits. Only long tests use it."""

from __future__ import annotations

import contextlib
import shutil
from collections.abc import Iterator
from pathlib import Path

import grpc

from support.blackbox import Server, free_port
from support.machine.certificates import Authority

# In one process, a kill leaves no worker behind.
CONFIGURATION = """\
daemon off;
master_process off;
pid nginx.pid;
error_log stderr warn;
events {{}}
http {{
    access_log off;
    client_body_temp_path temporary;
    fastcgi_temp_path temporary;
    proxy_temp_path temporary;
    scgi_temp_path temporary;
    uwsgi_temp_path temporary;
    upstream gateways {{ {servers} }}
    server {{
        listen 127.0.0.1:{port} ssl http2;
        ssl_certificate {certificate};
        ssl_certificate_key {key};
        {directives}
        location / {{ grpc_pass {scheme}://gateways; }}
    }}
}}
"""


class Nginx(Server):
    """`written` is its error log, and `authority.certificate` the file that clients trust."""

    def __init__(self, folder: Path, grpc_ports: tuple[int, ...], scheme: str, directives: str):
        program = shutil.which("nginx") or shutil.which("nginx", path="/usr/sbin")
        assert program, "install the package nginx-light"
        super().__init__([program, "-p", str(folder), "-c", "nginx.conf"], folder, free_port())
        self.address = f"127.0.0.1:{self.port}"
        self.authority = Authority(folder, "proxy")
        certificate, key = self.authority.sign("nginx", dns="localhost")
        configuration = CONFIGURATION.format(
            servers=" ".join(f"server 127.0.0.1:{port};" for port in grpc_ports),
            port=self.port,
            certificate=certificate,
            key=key,
            directives=directives,
            scheme=scheme,
        )
        (folder / "nginx.conf").write_text(configuration)

    @property
    def credentials(self) -> grpc.ChannelCredentials:
        return grpc.ssl_channel_credentials(self.authority.certificate.read_bytes())


@contextlib.contextmanager
def running_nginx(
    parent: Path, *grpc_ports: int, gateways_have_tls: bool = False, directives: str = ""
) -> Iterator[Nginx]:
    """Run it in `parent/nginx`. `directives` go into its server block."""
    folder = parent / "nginx"
    folder.mkdir()
    nginx = Nginx(folder, grpc_ports, "grpcs" if gateways_have_tls else "grpc", directives)
    nginx.start()
    try:
        yield nginx
    finally:
        nginx.kill()
