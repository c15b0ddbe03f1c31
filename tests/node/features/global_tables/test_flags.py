"""The flags of Regions, parsed and never run."""

import pytest

from stator_node.cli.commands import parse
from stator_node.engine.transport.links import Address
from stator_node.features.global_tables.feature import GlobalTables

NODE = "node --folder f --cluster-id c --zone z"
GATEWAY = "gateway --cluster-id c --seeds localhost:1"


def test_the_region_alone_links_nothing():
    assert parse(["local", "--region", "Any_Name"]).regions is None


def test_a_process_listens_at_its_own_entry_and_tells_its_nodes():
    words = "local --region b --regions a=localhost:1,b=[::1]:2 --region-tls t"
    settings = parse(words.split())
    regions = settings.regions
    of_node = parse([*NODE.split(), *GlobalTables().node_flags(settings)]).regions

    assert regions.listens == Address("::1", 2)
    assert (of_node.own, of_node.tls, of_node.listens) == ("b", regions.tls, None)


def test_a_gateway_speaks_of_its_own_region():
    settings = parse(f"{GATEWAY} --own-region eu".split())

    assert (settings.region, settings.regions.listens) == ("eu", Address("127.0.0.1", 8002))


@pytest.mark.parametrize(
    "words, said",
    [
        ("local --regions a=localhost:1", "--region must be one of --regions: a"),
        ("local --regions a", "is no NAME=HOST:PORT"),
        ("local --regions a=localhost:0", "is no NAME=HOST:PORT"),
        ("local --regions a=localhost:1,a=localhost:2", "repeats"),
        ("local --regions a=localhost:1,b=localhost:1", "repeats"),
        ("local --region a --regions a=localhost:1,b=b.invalid:1", "need --region-tls"),
        ("local --region-tls t", "needs --regions"),
        (f"{NODE} --own-region a.b", "no name of a Region"),
        (f"{GATEWAY} --region-port 1", "--region-port needs --own-region"),
        (f"{GATEWAY} --own-region a --host 0.0.0.0", "need --region-tls"),
    ],
)
def test_wrong_words_are_refused_with_what_to_change(words, said, capsys):
    with pytest.raises(SystemExit, match="2"):
        parse(words.split())

    assert said in capsys.readouterr().err
