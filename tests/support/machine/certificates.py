"""Certificates of a test, and the authority that signs them."""

from __future__ import annotations

import shutil
import socket
import ssl
from datetime import UTC, datetime, timedelta
from ipaddress import ip_address
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

from stator_node.engine.transport.frame_format import FRAME_HEADER, Kind, decode_refusal
from stator_node.engine.transport.tls_files import TlsFiles

ANSWER_SECONDS = 5.0


class Authority:
    """A certificate authority of a test, and certificates for 127.0.0.1 signed by it."""

    def __init__(self, folder: Path, name: str) -> None:
        self._folder = folder
        self._name = name
        self.certificate = folder / f"{name}.pem"
        self._key = ec.generate_private_key(ec.SECP256R1())
        signs_certificates = x509.KeyUsage(*[False] * 5, True, *[False] * 3)
        extensions = [(x509.BasicConstraints(True, None), True), (signs_certificates, True)]
        self.certificate.write_bytes(self._signed(name, self._key, 2, extensions))

    def sign(self, name: str, *, days: int = 2, dns: str = "") -> tuple[Path, Path]:
        """The files of a certificate and its key; a negative number of days: expired.

        `dns`: a name that it is for, besides its address.
        """
        certificate, key_file = (
            self._folder / f"{self._name}-{name}.{suffix}" for suffix in ("pem", "key")
        )
        key = ec.generate_private_key(ec.SECP256R1())
        key_file.write_bytes(key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()))
        names = [x509.IPAddress(ip_address("127.0.0.1")), *([x509.DNSName(dns)] if dns else [])]
        extensions = [(x509.SubjectAlternativeName(names), False)]
        certificate.write_bytes(self._signed(name, key, days, extensions))
        return certificate, key_file

    def _signed(self, name, key, days, extensions) -> bytes:
        """`extensions`: each with whether it is critical."""
        now = datetime.now(UTC)
        builder = x509.CertificateBuilder(
            issuer_name=x509.Name.from_rfc4514_string(f"CN={self._name}"),
            subject_name=x509.Name.from_rfc4514_string(f"CN={name}"),
            public_key=key.public_key(),
            serial_number=x509.random_serial_number(),
        )
        builder = builder.not_valid_before(now + timedelta(days=min(days, 0), minutes=-1))
        builder = builder.not_valid_after(now + timedelta(days=days))
        for extension, critical in (
            *extensions,
            (x509.SubjectKeyIdentifier.from_public_key(key.public_key()), False),
            (x509.AuthorityKeyIdentifier.from_issuer_public_key(self._key.public_key()), False),
        ):
            builder = builder.add_extension(extension, critical)
        return builder.sign(self._key, hashes.SHA256()).public_bytes(Encoding.PEM)


def laid(
    folder: Path, name: str, authority: Authority, *, dns: str = "", peer_name: str | None = None
) -> TlsFiles:
    """A pod's three files in its own folder; those that are there are replaced."""
    files = TlsFiles(
        folder / f"{name}.pem", folder / f"{name}.key", folder / f"{name}.authority", peer_name
    )
    certificate, key = authority.sign(name, dns=dns)
    shutil.copy(certificate, files.certificate)
    shutil.copy(key, files.key)
    shutil.copy(authority.certificate, files.authority)
    return files


def refusal_of(host: str, port: int, files: TlsFiles) -> str:
    """Why a pod hangs up on who shows this certificate. It says nothing else."""
    context = files.context(ssl.Purpose.SERVER_AUTH)
    with (
        socket.create_connection((host, port), ANSWER_SECONDS) as plain,
        context.wrap_socket(plain) as wrapped,
    ):
        heard = b"".join(iter(lambda: wrapped.recv(4096), b""))
    length, kind = FRAME_HEADER.unpack_from(heard)
    payload = heard[FRAME_HEADER.size :]
    assert (length, kind) == (len(payload) + 1, Kind.REFUSED)
    return decode_refusal(payload)


def region_folder(folder: Path, region: str, signer: Authority, trusted=None) -> Path:
    """What `--region-tls` names; files that are there are replaced."""
    folder.mkdir(exist_ok=True)
    files = *signer.sign(region, dns=f"{region}.region.stator"), (trusted or signer).certificate
    for file, name in zip(files, ("tls.crt", "tls.key", "ca.crt"), strict=True):
        shutil.copy(file, folder / name)
    return folder
