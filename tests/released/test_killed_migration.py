"""A migration is killed before each of its writes, goes on at the next start, and loses nothing."""

import pytest

from released import releases
from released.deployments import DEPLOYMENTS, OneProcess, nobody_at
from released.releases import FIFTH, LATEST, unpack
from released.test_folders import everything_is_there
from stator_node.migrations.steps import CONTROL_STEPS
from support import forked
from support.blackbox import ServerFailed
from support.storage.earlier_folders import contents

pytestmark = [pytest.mark.long, pytest.mark.timeout(600)]


@pytest.mark.parametrize(
    "release, name",
    [(FIFTH, "one-process"), pytest.param(LATEST, "three-zones", marks=pytest.mark.thorough)],
)
def test_every_start_gets_one_write_further(release, name, tmp_path):
    expected = unpack(release, name, tmp_path)
    (kills := tmp_path / "kills").touch()
    with nobody_at(expected["ports"]), DEPLOYMENTS[name](tmp_path, expected["now"]) as deployment:
        variables = deployment.environment(None) | {"STATOR_TEST_KILLS": str(kills)}
        variables |= releases.environment(None, releases.HERE / "killed_site")
        deployment.environment, said = lambda _: variables, []
        while True:
            try:
                deployment.start(None)
                break
            except ServerFailed as failure:
                said.append(str(failure))
            assert said[-1].startswith("exit code -9:"), said[-1]
            if len(said) == 2:
                verified = forked.run("verify", deployment.data)
                assert verified.returncode == 0, verified.stdout

        writes = kills.read_text().splitlines()
        folders = len(list(deployment.data.rglob("FORMAT")))
        assert sum("/FORMAT " in write for write in writes) == folders
        assert sum(write.startswith("control store") for write in writes) == len(CONTROL_STEPS)
        everything_is_there(deployment, expected)
        deployment.stop()
        deployment.verify()


def test_the_release_starts_after_a_refusal_and_not_after_the_migration(tmp_path):
    expected = unpack(LATEST, "kept-one-process-encrypted", tmp_path)
    with OneProcess(tmp_path, expected["now"]) as deployment:
        key = deployment.key_flags()
        deployment.start(LATEST, *key)
        assert forked.run("upgrade", "check", f"--folder={deployment.data}", *key).returncode == 0
        deployment.kill()
        before = contents(deployment.data)

        with pytest.raises(ServerFailed, match="is encrypted: name its key"):
            deployment.start(None)
        assert forked.run("verify", deployment.data, *key).returncode == 0
        assert contents(deployment.data) == before

        for release in (LATEST, None):
            deployment.start(release, *key)
            deployment.stop()
        with pytest.raises(ServerFailed, match=r"has format 5; .* Use the version that wrote it"):
            deployment.start(LATEST, *key)
