"""The machine's own `openssl`, for tests of the certificates that people make with it."""

import subprocess

import pytest


def skip_without_openssl() -> None:
    """The program of that name on macOS is LibreSSL, whose `req` lacks `-CA`."""
    if subprocess.check_output(["openssl", "version"], text=True).startswith("LibreSSL"):
        pytest.skip("it needs OpenSSL 3 first in PATH, and not LibreSSL")
