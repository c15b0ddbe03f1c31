"""Another site can neither frame the console, nor post to it, nor rebind a name to it."""

import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

from stator_node.features.console.web.other_sites import refusal
from support.blackbox import ACCESS_KEY, SECRET

OWN = "127.0.0.1:8003"


@pytest.mark.parametrize("host", [OWN, "[::1]:1", "LOCALHOST", "10.0.0.7", "Console.example:443"])
def test_addresses_and_given_names_are_served(host):
    assert refusal("GET", {"Host": host}, ["console.example"]) is None


@pytest.mark.parametrize(
    "host", ["", "other.example", "127.0.0.1.other.example", "a.localhost", "localhost:x", "[::1"]
)
def test_a_rebound_name_is_not_though_it_is_its_own_origin(host):
    headers = {"Host": host, "Sec-Fetch-Site": "same-origin", "Origin": f"http://{host}"}

    assert "--allowed-host" in refusal("GET", headers, ["console.example"])


@pytest.mark.parametrize(
    "method,site,more,is_served",
    [
        ("POST", "same-origin", {}, True),
        ("POST", None, {"Origin": f"http://{OWN}"}, True),
        ("POST", None, {}, False),
        ("POST", None, {"Origin": "null"}, False),
        ("POST", None, {"Origin": "http://127.0.0.1:9"}, False),
        ("POST", "same-site", {"Sec-Fetch-Dest": "document"}, False),
        ("POST", "cross-site", {"Origin": f"http://{OWN}"}, False),
        ("OPTIONS", "cross-site", {}, False),
        ("GET", "cross-site", {"Sec-Fetch-Dest": "document"}, True),
        ("GET", "cross-site", {"Sec-Fetch-Dest": "iframe"}, False),
        ("GET", "same-site", {"Sec-Fetch-Dest": "script"}, False),
    ],
)
def test_others_may_only_link(method, site, more, is_served):
    headers = {"Host": OWN, **({"Sec-Fetch-Site": site} if site else {}), **more}

    assert (refusal(method, headers, ()) is None) == is_served


@pytest.fixture
def other_site(closed):
    """On another port of the same host, so a browser sends the console its cookie from there."""
    page = f"""<iframe src="{closed.url}/access"></iframe><a href="{closed.url}/access">Link</a>
        <form method="post" action="{closed.url}/sign-out"><button>Post</button></form>"""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Type: text/html\r\n\r\n" + page.encode())

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,)).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


@pytest.mark.long
def test_in_a_browser_another_site_can_link_and_no_more(browser, closed, other_site):
    with browser.new_page() as page:
        page.goto(f"{closed.url}/access")
        page.get_by_label("Access key id").fill(ACCESS_KEY)
        page.get_by_label("Secret access key").fill(SECRET)
        page.keyboard.press("Enter")
        page.get_by_text("You are").wait_for()

        page.goto(other_site)
        assert "You are" not in page.frames[1].content()
        sending = """url => fetch(url, {method: "POST", mode: "no-cors", credentials: "include"})
            .catch(() => null).then(() => null)"""
        page.evaluate(sending, f"{closed.url}/sign-out")
        page.get_by_text("Post").click()
        page.get_by_text("Only the console's own pages may post to it").wait_for()

        page.goto(other_site)
        page.get_by_text("Link").click()
        page.get_by_text("You are").wait_for()  # Nobody has been signed out.
