"""`kubectl stator console`, with a kubectl whose forwarded port is that of a real server."""

import pytest

from node.cli.kubectl import sample_pool_objects as sample
from node.cli.kubectl.scripted_kubectl import ScriptedKubectl
from support.blackbox import STATOR, ServerFailed, wait_for
from support.console.console import ConsoleProcess
from support.console.console_visitor import Visitor
from support.machine.certificates import Authority

pytestmark = pytest.mark.long


def gateway(name, *flags, is_ready=True):
    pod = sample.pod(name, "gateway", "10.0.0.8")
    pod["spec"]["containers"][0]["args"] += flags
    pod["status"]["conditions"][0]["status"] = str(is_ready)
    return pod


@pytest.fixture
def told(tmp_path):
    made = ScriptedKubectl(tmp_path)
    made.tell_items("storagepools.stator.dev", sample.pool())
    return made


@pytest.fixture
def plugin(told, tmp_path):
    """Its browser writes the URL into the file `opened`."""
    (browser := tmp_path / "browser").write_text('#!/bin/sh\necho "$1" > part; mv part opened\n')
    browser.chmod(0o755)
    made = ConsoleProcess(tmp_path, "")
    made.command = [f"{STATOR.with_name('kubectl-stator')}", "console", "--port=0", "-n", "music"]
    made.environment = {"KUBECTL": str(told.program), "BROWSER": str(browser)}
    yield made
    made.kill()


def test_it_opens_a_pool_with_tls_and_asks_for_no_secret(told, plugin, start_stator, tmp_path):
    certificate, key = Authority(tmp_path, "pool").sign("own")
    server = start_stator(f"--https-certificate={certificate}", f"--https-key={key}")
    serving = gateway("b", "--https-certificate=/tls.crt", "--own-region=eu-west-1")
    told.tell_items("pods", *sample.pods(), gateway("a", is_ready=False), serving)
    told.tell(["exec", "b", "/tls.crt"], certificate.read_text())
    told.tell(["port-forward", "pod/b"], f"Forwarding from 127.0.0.1:{server.port} -> 8000\n")

    plugin.start()

    wait_for(lambda: (tmp_path / "opened").exists() or None, "the browser")
    shown = Visitor((tmp_path / "opened").read_text().strip()).get("/pool")
    assert (shown.status, "eu-west-1" in shown.text) == (200, True)
    assert plugin.stop() == 0
    assert all("--namespace=music" in each and "secret" not in each for each in told.calls())


def test_it_ends_with_the_forwarding(told, plugin, tmp_path):
    told.tell_items("pods", gateway("a"))
    told.tell(["port-forward"], "Forwarding from 127.0.0.1:1 -> 8000\n")
    plugin.command.append("--no-browser")
    plugin.start()

    told.break_off()

    assert plugin.process.wait(60) == 1
    assert "the connection to pod a is lost" in plugin.written
    assert not (tmp_path / "opened").exists()


@pytest.mark.parametrize(
    "is_ready,said",
    [(False, "no gateway of pool default is ready"), (True, "no port is forwarded")],
)
def test_it_says_why_it_cannot_begin(told, plugin, is_ready, said):
    told.tell_items("pods", gateway("a", is_ready=is_ready))

    with pytest.raises(ServerFailed, match=f"exit code 1(?s:.*){said}"):
        plugin.start()
