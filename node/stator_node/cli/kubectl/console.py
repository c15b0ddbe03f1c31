"""`kubectl stator console`: serves the console here, before a port that leads to a gateway.

So it needs nothing in the cluster, and a key that is typed in stays on this machine.
"""

from __future__ import annotations

import asyncio
import os
import tempfile
import threading
import webbrowser
from pathlib import Path
from typing import Final

from stator_node.cli.kubectl.kubectl import Forward, Kubectl, KubectlFailed
from stator_node.cli.kubectl.pool_view import NoSuchPod, PoolView, is_ready
from stator_node.features.console.settings import ConsoleSettings
from stator_node.processes import console
from stator_node.roles.role import CannotStart

GATEWAY: Final = "gateway"
GATEWAY_PORT: Final = 8000
# An image has Python, and need not have `cat`.
_PRINT_FILE: Final = ("python3", "-c", "import sys; print(open(sys.argv[1]).read())")


def serve(kubectl: Kubectl, view: PoolView, port: int, *, opens_browser: bool) -> None:
    """Until a signal. Raises KubectlFailed, NoSuchPod."""
    pod, flags = _gateway(view)
    with tempfile.TemporaryDirectory() as folder:
        certificate = None
        if shown := flags.get("--https-certificate"):
            certificate = Path(folder, "tls.crt")
            certificate.write_text(kubectl.execute(pod, GATEWAY, *_PRINT_FILE, shown))
        with kubectl.forwarding(pod, GATEWAY_PORT) as forward:
            endpoint = f"{'https' if certificate else 'http'}://127.0.0.1:{forward.port}"
            region = flags.get("--own-region", "us-east-1")
            settings = ConsoleSettings("127.0.0.1", port, endpoint, region, (), certificate)
            try:
                asyncio.run(_serve(settings, forward, opens_browser))
            except CannotStart as error:
                raise KubectlFailed(str(error)) from None


async def _serve(settings: ConsoleSettings, forward: Forward, opens_browser: bool) -> None:
    stopped, loop = asyncio.Event(), asyncio.get_running_loop()

    def readable() -> None:
        if not os.read(forward.output, 4096):
            loop.remove_reader(forward.output)
            stopped.set()

    loop.add_reader(forward.output, readable)
    await console.serve(settings, stopped, _open if opens_browser else None)


def _open(url: str) -> None:
    """In a thread: some browsers' commands end only with their window."""
    threading.Thread(target=webbrowser.open, args=(url,), daemon=True).start()


def _gateway(view: PoolView) -> tuple[str, dict[str, str]]:
    """A pod that serves, and its flags."""
    for pod in view.pods_of(GATEWAY):
        if is_ready(pod):
            words = (word for each in pod["spec"]["containers"] for word in each.get("args", ()))
            return pod["metadata"]["name"], dict(word.partition("=")[::2] for word in words)
    raise NoSuchPod(f"no gateway of pool {view.name} is ready: see `kubectl stator status`")
