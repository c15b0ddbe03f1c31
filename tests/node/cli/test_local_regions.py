"""`--region-count` gives each Region its own ports and files, and all end together."""

import multiprocessing
import os
import signal
import time

import pytest

from stator_node.cli import commands
from stator_node.cli.local_regions import run_all
from stator_node.features.access.flags import access_of
from stator_node.features.templates.settings import TemplateSettings
from stator_node.features.triggers.flags import targets_of


def test_each_region_has_its_own_ports_directory_and_audit_and_only_the_first_the_templates():
    words = "local --region-count 3 --folder d/ --port 9000 --grpc-port 0 --console-port 9003"
    words += " --audit audit.log --function a=runtime:9005 --template t.yaml --seed Music=m.json"
    first, second, third = regions = commands.parse(words.split())

    assert [str(each.folder) for each in regions] == ["d-eu-west-1", "d-us-east-1", "d-us-west-2"]
    assert (third.port, third.grpc_port, third.console_port) == (9020, 0, 9023)
    assert [targets_of(each).functions[0].runtime_port for each in regions] == [9005, 9015, 9025]
    assert access_of(second).audit.sink == "audit.log-us-east-1"
    assert second.regions.endpoints["us-west-2"] == "127.0.0.1:9022"
    assert first.of(TemplateSettings) and first.seed_files
    assert not second.of(TemplateSettings) and not second.seed_files


@pytest.mark.parametrize(
    "flag, said",
    [
        ("--port=0", "needs a fixed --port"),
        ("--grpc-port=65530", "ports above each port"),
        ("--region=ap-south-1", "leave out --region"),
        ("--regions=us-east-1=127.0.0.1:1", "leave out --region"),
    ],
)
def test_what_does_not_fit_is_refused(flag, said, capsys):
    with pytest.raises(SystemExit, match="2"):
        commands.parse(["local", "--region-count=2", flag])
    assert said in capsys.readouterr().err


def serve(what):
    if what == "signals its parent":
        time.sleep(0.3)
        os.kill(os.getppid(), signal.SIGTERM)
    if what != "fails":
        time.sleep(60)
    return 1


@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
@pytest.mark.parametrize("second, code", [("fails", 1), ("signals its parent", 0)])
def test_all_end_when_one_does_or_at_a_signal(second, code):
    def parent():
        os._exit(run_all(["serves", second], serve))

    process = multiprocessing.get_context("fork").Process(target=parent)
    process.start()
    process.join(20)

    assert process.exitcode == code
