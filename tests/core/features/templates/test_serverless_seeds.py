"""The seeds that a serverless.yml names for its DynamoDB plugin."""

import pytest

from support.templates import read, service

SEEDS = """\
custom:
  dynamodb:
    stages: [dev]
    start: {seed: %s}
    seed:
      base: {sources: [{table: "${self:service}", sources: [./a.json]}]}
      test: {sources: [{table: shop, rawsources: [/b.json]}]}
"""


@pytest.mark.parametrize("key", ["dynamodb", "serverless-dynamodb"])
@pytest.mark.parametrize(
    "choice, parameters, written",
    [
        ("true", {}, "ab"),
        ("test", {}, "b"),
        ("false", {}, ""),
        ("null", {"seed": "test,base"}, "ba"),
        ("true", {"stage": "prod"}, ""),
    ],
)
def test_each_seed_is_written_or_named_with_its_flag(key, choice, parameters, written):
    found = read(service(SEEDS.replace("dynamodb", key) % choice), parameters=parameters)

    assert [it.flag for it in found.seeds] == [f"--seed shop=app/{it}.json" for it in written]
    others = [f"--seed shop=app/{it}.json writes it" for it in "ab" if it not in written]
    assert [each.rpartition("; ")[2] for each in found.notes] == others


@pytest.mark.parametrize(
    "head, said",
    [
        (SEEDS % "'base,tset'", "line 5: there is no seed category tset"),
        (SEEDS.replace("self:service", "opt:name") % "true", "give --parameter name=VALUE"),
        (SEEDS.replace("rawsources", "rawSources") % "true", "line 7: a seed needs sources or"),
    ],
)
def test_a_mistake_is_a_warning_and_the_rest_loads(head, said):
    found = read(service(head))

    assert (len(found.tables), len(found.seeds)) == (1, 1)
    assert said in found.warnings[0]
