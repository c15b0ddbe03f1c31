"""The cache's flags become its settings, or a message that names the wrong one."""

import pytest

from stator_core.features.cache.rules import CacheRules
from stator_node.cli.commands import parse
from stator_node.features.cache.flags import CacheSettings

GATEWAY = ["gateway", "--cluster-id=c", "--seeds=pods:8002"]


@pytest.mark.parametrize("command", [["local"], GATEWAY])
def test_there_is_no_cache_unless_a_port_is_given(command):
    assert parse(command).of(CacheSettings) is None
    assert parse([*command, "--dax-port=0"]).of(CacheSettings) == CacheSettings(
        CacheRules(), 0, None
    )


def test_each_flag_sets_its_rule():
    words = "--dax-port=1 --cache-port=2 --dax-address=pod --cache-name=Orders --cache-memory=2Mi"
    words += " --cache-item-ttl-seconds=0 --cache-query-ttl-seconds=1.5 --cache-staleness=dax"

    rules = CacheRules("orders", 2**21, 0, 1.5, is_fresh=False)
    assert parse(["local", *words.split()]).of(CacheSettings) == CacheSettings(
        rules, 1, 2, ("pod", 0)
    )


@pytest.mark.parametrize(
    "words, said",
    [
        ("--cache-memory=1Gi", "--cache-memory needs --dax-port or --cache-port"),
        ("--cache-port=1 --dax-address=pod", "--dax-address needs --dax-port"),
        ("--dax-port=1 --dax-address=a:1,b:2", "--dax-address"),
        ("--dax-port=1 --cache-name=a--b", "no name of a cache"),
        ("--dax-port=1 --cache-memory=1Ki", "--cache-memory"),
        ("--dax-port=1 --cache-item-ttl-seconds=nan", "no time to live"),
        ("--dax-port=1 --cache-query-ttl-seconds=-1", "no time to live"),
    ],
)
def test_a_wrong_flag_is_named(words, said, capsys):
    with pytest.raises(SystemExit, match="2"):
        parse(["local", *words.split()])

    assert said in capsys.readouterr().err
