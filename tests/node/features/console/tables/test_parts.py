"""Which failures stay within their part of a page."""

import asyncio

import pytest

from stator_node.features.console.client.api import Away, Refused
from stator_node.features.console.tables.parts import Part, parts
from support.virtual_time import run


async def fail(error):
    raise error


@pytest.mark.parametrize("problem", [Away("away"), Refused("Scan", "AccessDenied", "", {}, 400)])
def test_parts_are_asked_at_once_and_one_that_fails_leaves_the_rest(problem):
    asking = parts(slow=asyncio.sleep(3, "a"), bad=fail(problem), quick=asyncio.sleep(2, "b"))

    found = run(asyncio.wait_for(asking, 4))

    assert found == {"slow": Part("a"), "bad": Part(problem=problem), "quick": Part("b")}


@pytest.mark.parametrize("error", [Refused("Scan", "ExpiredToken", "", {}, 400), KeyError()])
def test_a_bad_key_or_a_bug_fails_the_whole_page(error):
    with pytest.raises(type(error)):
        run(parts(bad=fail(error)))
