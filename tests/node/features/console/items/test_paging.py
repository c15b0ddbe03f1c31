"""How long a page looks, and how far back it remembers."""

import asyncio

from stator_node.features.console.items.paging import read_page, shortened
from support.console.console_items import SCHEMA


def test_a_filter_that_matches_nothing_gives_up_and_says_where():
    limits = []

    async def api(operation, **request):
        limits.append(request["Limit"])
        await asyncio.sleep(0.3 if len(limits) > 1 else 0)
        return {"Items": [], "ScannedCount": limits[-1], "LastEvaluatedKey": {"pk": {"S": "z"}}}

    page = asyncio.run(read_page(api, "Scan", {"FilterExpression": "a"}, 50, SCHEMA.keys))

    assert limits in ([50], [50, 200])
    assert (page.items_read, page.end) == (sum(limits), {"pk": {"S": "z"}})


def test_a_trail_forgets_its_beginning_but_never_the_page_before():
    assert shortened(["aa", "bb", "cc", "dd"], 6) == ["bb", "cc", "dd"]
    assert shortened(["aa", "bb", "cc"], 1) == ["bb", "cc"]
