"""What a view reads of a form, and how it answers."""

import json

import pytest
from aiohttp.test_utils import make_mocked_request
from multidict import MultiDict

from stator_node.features.console.web.visit import BadInput, Visit, url


def visit_of(headers=None, **fields):
    request = make_mocked_request("POST", "/", headers)
    return Visit(request, None, MultiDict(fields), None, None, False)


def test_a_name_stays_one_part_of_a_url():
    assert url("a/b?#", q="&=", none=None, empty="", zero=0) == "/a%2Fb%3F%23?q=%26%3D&zero=0"
    assert url("a", each=["1", "2"]) == "/a?each=1&each=2"


def test_a_file_is_no_text():
    assert visit_of(name=b"bytes").text("name", "else") == "else"


def test_what_is_missing_names_its_field():
    with pytest.raises(BadInput, match="The name is missing") as raised:
        visit_of(name=" ").required("name", "The name")

    assert raised.value.field == "name"


@pytest.mark.parametrize("text", ["-1", "1.0", "²", "٣", "9" * 5_000])
def test_only_digits_are_a_number(text):
    assert visit_of(n=" 12 ").integer("n", "N") == 12
    assert visit_of().integer("n", "N") is None
    with pytest.raises(BadInput, match="whole number"):
        visit_of(n=text).integer("n", "N")


def test_only_the_very_name_confirms():
    visit_of(confirm="Music ").confirm("Music")
    with pytest.raises(BadInput, match="Type Music"):
        visit_of(confirm="music").confirm("Music")


def test_a_script_is_told_where_to_go_and_a_browser_is_sent():
    told, sent = visit_of({"X-Console": "1"}).done("/a", "Done."), visit_of().done("/a")

    assert json.loads(told.text) == {"location": "/a", "notice": "Done."}
    assert (sent.status, sent.headers["Location"]) == (303, "/a")
