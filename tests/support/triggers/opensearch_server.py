"""A real OpenSearch, from conda-forge, on free ports of loopback. Use it as a context manager.

This build has no security plugin: `triggers/guarded_proxy.py` stands in for TLS and credentials.
"""

from __future__ import annotations

import http.client
import json
import os
import shutil
import tempfile
from contextlib import closing
from decimal import Decimal
from pathlib import Path

from support.blackbox import free_port
from testbed.cache import kept
from testbed.processes import ENDS_WITH_US, Processes
from testbed.programs import unpack_conda

PACKAGES = {"opensearch=3.5.0": "libexec/opensearch", "openjdk=21": "lib/jvm"}
NOBODY = 65534
START_SECONDS = 240.0
# It lives for a minute or two: the second compiler and a parallel collector would only cost.
THRIFTY_JAVA = "-Xms512m -Xmx512m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC"


def _fetch(folder: Path) -> None:
    for package, part in PACKAGES.items():
        with tempfile.TemporaryDirectory() as made:
            unpack_conda(package, whole := Path(made) / "package")
            shutil.copytree(whole / part, folder / Path(part).name, ignore_dangling_symlinks=True)
    (folder / "opensearch" / "plugins").mkdir(exist_ok=True)


def _link(source: str, target: str) -> None:
    try:
        os.link(source, target)
    except OSError:  # They are on two file systems.
        shutil.copy2(source, target)


class OpenSearch:
    """Its log lies in `folder`. `java` are options of its virtual machine.

    OpenSearch refuses to run as root, and another user may not reach root's cache. So it runs in a
    temporary folder of its own.
    """

    def __init__(self, folder: Path, java: str = THRIFTY_JAVA) -> None:
        self._java, self._processes = java, Processes(folder)
        self.port, self._transport_port = free_port(), free_port()
        self.url = f"http://127.0.0.1:{self.port}"

    def __enter__(self):
        programs = kept("opensearch", " ".join(PACKAGES), _fetch)
        self._own = Path(tempfile.mkdtemp(prefix="stator-opensearch-"))
        try:
            shutil.copytree(programs, self._own, copy_function=_link, dirs_exist_ok=True)
            options = self._own / "opensearch/config/jvm.options"
            kept_lines = [it for it in options.read_text().splitlines() if "G1" not in it]
            options.unlink()  # It is a link to the cache's.
            options.write_text("\n".join([*kept_lines, *self._java.split()]))
            if os.geteuid() == 0:
                for each in (".", "opensearch", "opensearch/config", "opensearch/logs"):
                    os.chown(self._own / each, NOBODY, NOBODY)
            self.start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self._processes.kill_all()
        shutil.rmtree(self._own)

    def start(self) -> None:
        """Also after `stop`, with the same data and port."""
        settings = {
            "discovery.type": "single-node",
            "network.host": "127.0.0.1",
            "http.port": self.port,
            "transport.port": self._transport_port,
            "cluster.routing.allocation.disk.threshold_enabled": "false",
        }
        command = [str(self._own / "opensearch/bin/opensearch")]
        command += [f"-E{name}={value}" for name, value in settings.items()]
        if os.geteuid() == 0:  # A change of the user clears the signal that ends it with the test.
            user = f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups"
            command = [*ENDS_WITH_US, *user, *command]
        environment = {"PATH": os.environ["PATH"], "OPENSEARCH_JAVA_HOME": str(self._own / "jvm")}
        environment["OPENSEARCH_TMPDIR"] = str(self._own)
        self._processes.start("opensearch", command, environment)
        self._processes.wait_for("opensearch", "healthy cluster", self._is_up, START_SECONDS)

    def stop(self) -> None:
        """In good order, after which it has forgotten all deletes."""
        self._processes.stop("opensearch")

    def ask(self, method: str, path: str, body=None):
        """The JSON of an answer of any status."""
        with closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)) as connection:
            sent = None if body is None else json.dumps(body)
            connection.request(method, path, sent, {"Content-Type": "application/json"})
            return json.loads(connection.getresponse().read(), parse_float=Decimal)

    def found(self, index: str, query=None) -> dict:
        """The documents that a search finds now, by their ids."""
        self.ask("POST", f"/{index}/_refresh")
        search = {"size": 10_000, "query": query or {"match_all": {}}}
        hits = self.ask("POST", f"/{index}/_search", search).get("hits", {}).get("hits", ())
        return {each["_id"]: each["_source"] for each in hits}

    def _is_up(self) -> bool:
        try:
            return self.ask("GET", "/_cluster/health").get("status") in ("green", "yellow")
        except OSError, http.client.HTTPException:
            return False
