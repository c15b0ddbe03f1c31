"""What a gateway does when its port for other Regions cannot open."""

import asyncio

import pytest

from stator_node.engine.transport.links import Address
from stator_node.engine.transport.tls_files import TlsRefused
from stator_node.engine.transport.tls_renewal import LOOK_SECONDS
from stator_node.features.global_tables.links.listening import listen
from stator_node.roles.role import CannotStart, Role
from stator_node.roles.settings import RegionSettings
from support.virtual_hosts import in_virtual_time


class Port:
    """It opens no socket, and raises `error` while there is one."""

    def __init__(self, error):
        self.error, self.is_open = error, False

    async def start(self, *_):
        if self.error:
            raise self.error
        self.is_open = True

    async def stop(self):
        self.is_open = False


def settings(folder):
    return RegionSettings("eu", {}, folder, Address("::1", 7))


@pytest.mark.parametrize(
    "error, waits, said",
    [
        (TlsRefused("no ca"), False, "--region-tls: no ca"),
        (OSError("in use"), True, r"other Regions on \[::1\]:7: in use"),
    ],
)
@in_virtual_time
async def test_what_it_does_not_wait_for_ends_the_start(tmp_path, error, waits, said):
    with pytest.raises(CannotStart, match=said):
        await listen(Role(), Port(error), settings(tmp_path), waits_for_files=waits)


@in_virtual_time
async def test_a_pod_logs_bad_files_once_and_listens_when_they_change(tmp_path, caplog):
    role, port = Role(), Port(TlsRefused("no ca"))
    await listen(role, port, settings(tmp_path), waits_for_files=True)
    await role.start()
    await asyncio.sleep(5 * LOOK_SECONDS)
    assert caplog.text.count("until --region-tls changes: no ca") == 1

    port.error = None
    for name in ("ca.crt", "tls.crt", "tls.key"):
        (tmp_path / name).write_text("new")
    await asyncio.sleep(2 * LOOK_SECONDS)
    assert port.is_open

    await role.stop()
    assert not port.is_open
