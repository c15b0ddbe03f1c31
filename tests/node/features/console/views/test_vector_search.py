"""Vector indexes in the console: making one, searching it, and what keeps a search from running."""

import html
import json
import os
import re
import subprocess
import sys
from pathlib import Path

import botocore.session
import pytest

from support.blackbox import ACCESS_KEY, SECRET, wait_for, wait_until_active
from support.console.console_items import put, stored, upload
from support.console.console_tables import HOSTILE, described, forbid, page_of
from support.table_bodies import attributes
from support.vectors import random_vectors, search, vector, vector_index

SHOP = {"shop": {"S": HOSTILE}}
ITEMS = (
    {"pk": {"S": "boot"}, "v": vector(1, 0, 0), "size": {"N": "9"}, **SHOP},
    {"pk": {"S": "shoe"}, "v": vector(0.8, 0.6, 0), "size": {"N": "7"}, **SHOP},
    {"pk": {"S": "hat"}, "v": vector(0, 0, 1), "size": {"N": "7"}, **SHOP},
    {"pk": {"S": "elsewhere"}, "v": vector(1, 0, 0), "shop": {"S": "south"}},
    {"pk": {"S": "bare"}, **SHOP},
)


@pytest.fixture
def table(create_table, connection):
    name = create_table(
        AttributeDefinitions=attributes(pk="S", shop="S", size="N"),
        VectorIndexes=[vector_index(hash_="shop", filters="size")],
    )
    put(connection, name, *ITEMS)
    return name


def results(shown):
    assert "<img src=x" not in shown.html
    return re.findall(r'<td class="number">([^<]*)</td>\s*<td><a [^>]*>([^<]*)', shown.html)


def test_an_index_is_added_counted_and_deleted(visitor, client, create_table):
    here = f"/tables/{(name := create_table())}"
    assert "This table has no vector index" in page_of(visitor, f"{here}/items/vectors").text
    asked = {"name": "near", "attribute": HOSTILE, "dimensions": 3, "hash": "shop"}
    clash = visitor.post(f"{here}/indexes/vector", **asked, **{"filters-N": "pk"})
    assert "pk has the type S" in clash.text

    visitor.post(f"{here}/indexes/vector", **asked, **{"filters-N": "size, year"})

    wait_until_active(client, name)
    row = f"near ACTIVE {HOSTILE} 3 dimensions Cosine shop HASH size Filter year Filter All"
    assert row in page_of(visitor, f"{here}/indexes").text
    assert "0 global, 0 local, 1 vector" in page_of(visitor, here).text
    assert "On-demand 1 " in page_of(visitor, "/tables", search=name).text
    assert 'value="near"' not in page_of(visitor, f"{here}/items").html
    assert visitor.post(f"{here}/indexes/delete", index="near", confirm=name).location
    wait_for(lambda: "VectorIndexes" not in described(client, name) or None, "no index")


def test_a_search_is_by_a_vector_or_by_an_item(visitor, table):
    here = f"/tables/{table}/items/vectors"
    shown = visitor.post(here, vector="[0, 0, 2]", where0=HOSTILE, where1="7")
    assert results(shown) == [("0", "hat"), ("1", "shoe")]
    assert "Search bytes: 1,024" in shown.text
    assert "Nothing was found" in visitor.post(here, vector="[0, 0, 2]", where0="west").text

    similar = page_of(visitor, f"/tables/{table}/items/edit", key="boot").link("Find similar")
    assert results(visitor.get(f"{similar}&top=2")) == [("0", "boot"), ("0.2", "shoe")]
    assert results(visitor.get(f"{similar}&where0=south")) == [("0", "elsewhere")]
    assert "Find similar" not in page_of(visitor, f"/tables/{table}/items/edit", key="bare").text


def test_what_keeps_a_search_from_running_is_said(visitor, client, table):
    here, good = f"/tables/{table}/items/vectors", {"vector": "[1, 0, 0]", "where0": "a"}
    for words, wrong in {
        "must have 3 numbers, not 2": {"vector": "[1, 0]"},
        'needs a value of "shop"': {"where0": ""},
        '"big" is no number': {"where1": "big"},
        "1 to 100 results": {"top": "0"},
        'no vector index "far"': {"index": "far"},
    }.items():
        shown = visitor.post(here, **good | wrong)
        assert (shown.status, words in shown.text) == (400, True), shown.text
    assert "has no item nobody" in visitor.get(here, key="nobody").text
    assert 'no vector: it lacks "v"' in visitor.get(here, key="bare").text
    assert "A key here consists of pk" in visitor.get(here, key=["a", "b"]).text
    forbid(client, table, "GetItem")
    assert visitor.get(here, key="boot").status == 403


def test_an_upload_with_a_wrong_vector_writes_nothing(visitor, connection, table):
    shown = upload(
        visitor,
        table,
        '{"pk": "a", "v": [1, 2, 3]}\n{"pk": "b", "v": [1]}\n{"pk": "c", "size": "7"}',
    )

    assert 'Line 2: The vector "v" must have 3 numbers, not 1' in shown.text
    assert 'Line 3: "size" must be a number, not a string' in shown.text
    assert len(stored(connection, table)) == len(ITEMS)


@pytest.mark.long
def test_the_code_of_a_search_runs(visitor, table, tmp_path):
    asked = {"vector": "[-1, 0, 2]", "where0": HOSTILE, "where1": "7"}
    shown = visitor.post(f"/tables/{table}/items/vectors", **asked)
    environment = {
        "PATH": f"{Path(sys.executable).parent}:{os.defpath}",
        "HOME": str(tmp_path),
        "AWS_ACCESS_KEY_ID": ACCESS_KEY,
        "AWS_SECRET_ACCESS_KEY": SECRET,
        "AWS_EC2_METADATA_DISABLED": "true",
    }
    # The CLI's own model of DynamoDB may be older than SearchVectors.
    (models := tmp_path / ".aws/models/dynamodb/2012-08-10").mkdir(parents=True)
    model = botocore.session.get_session().get_service_data("dynamodb")
    (models / "service-2.json").write_text(json.dumps(model))
    cli, python, _ = map(html.unescape, re.findall(r"<pre id=.*?>([^<]*)", shown.html))
    for words in (["sh", "-c", cli], [sys.executable, "-c", python]):
        done = subprocess.run(words, env=environment, capture_output=True, text=True)
        assert re.findall("hat|shoe|boot", done.stdout) == ["hat", "shoe"], done.stderr


@pytest.mark.thorough
@pytest.mark.long
def test_an_index_of_long_vectors_is_made_and_searched_in_chromium(tab, create_table, connection):
    vectors, page = random_vectors(12, 1536, seed=1), tab.page
    items = [{"pk": {"S": name}, "v": vector(*it), **SHOP} for name, it in vectors.items()]
    put(connection, table := create_table(), *items)
    page.goto(f"/tables/{table}/indexes")
    tab.click("Define a vector index")
    page.locator("details").get_by_label("Index name").fill("near")
    for label, text in {"Vector attribute": "v", "Dimensions": "1536", "HASH att": "shop"}.items():
        tab.fill(label, text)
    tab.judge("vector-index-form")
    tab.click("Create vector index")
    tab.shows("ACTIVE")
    tab.judge("vector-indexes")
    # A first search gets 503 if loading the index takes seconds, and the console does not retry.
    first = search(*vectors["item-1-7"], where=SHOP, TableName=table)
    assert connection.surely("SearchVectors", first).status == 200

    tab.click("near")
    tab.fill("Vector,", pasted := json.dumps(vectors["item-1-7"]))
    tab.click("Search")
    tab.shows('needs a value of "shop"')
    assert page.locator("textarea").input_value() == pasted
    tab.fill("shop", HOSTILE)
    tab.click("Search")
    tab.shows("10 items")
    tab.click("This request as code")
    tab.judge("vector-search")
    assert page.url.endswith("/items/vectors?index=near")
    assert page.evaluate("document.documentElement.scrollHeight") < 1600

    page.locator("tbody a").first.click()
    tab.click("Find similar")
    page.wait_for_url("**/items/vectors?index=near&key=item-1-7")
    tab.fill("Results", "3")
    tab.click("Search")
    tab.shows("3 items")
    assert page.locator("tbody a").first.inner_text() == "item-1-7"
    tab.judge("vector-search-by-item")
