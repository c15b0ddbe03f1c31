"""A target that quotes its credentials in every error, on three zones: nothing shows them."""

import json
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import boto3
import pytest

from support import blackbox
from support.api.stream_load import CREATE_TABLE, TABLE
from support.blackbox import wait_for
from support.console.closed_console import console_of
from support.console.console_visitor import Visitor

USER, PASSWORD, BASIC = "indexer", "hush-hush", "aW5kZXhlcjpodXNoLWh1c2g="


class Index(BaseHTTPRequestHandler):
    """It is overloaded at first, and then refuses the document."""

    def do_GET(self):
        self._answer(200, {"index": {"mappings": {"dynamic": "strict"}}})

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        error = {"type": "mapper_parsing_exception", "reason": f"{USER} {PASSWORD} {BASIC}"}
        self.server.authorizations.append(self.headers["Authorization"])
        if len(self.server.authorizations) == 1:
            self._answer(429, {"error": error})
        else:
            self._answer(200, {"items": [{"index": {"status": 400, "error": error}}]})

    def _answer(self, status, members):
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(members).encode())


@pytest.fixture
def index():
    with ThreadingHTTPServer(("127.0.0.1", 0), Index) as server:
        server.authorizations = []
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()


@pytest.mark.long
@pytest.mark.thorough
def test_no_credential_is_shown_or_stored(start_stator, index, tmp_path):
    url = f"opensearch+http://{USER}:{PASSWORD}@127.0.0.1:{index.server_port}/index"
    audit = tmp_path / "audit"
    server = start_stator(
        "--zones=3", "--console-port=0", f"--audit={audit}", f"--function=f={url}"
    )
    tables = blackbox.boto3_client(server.url, tries=5)
    key = {"aws_access_key_id": blackbox.ACCESS_KEY, "aws_secret_access_key": blackbox.SECRET}
    functions = boto3.client("lambda", blackbox.REGION, endpoint_url=server.url, **key)

    def command(*words):
        asked = [blackbox.STATOR, "triggers", *words, f"--endpoint-url={server.url}"]
        own = {name.upper(): value for name, value in key.items()}
        return subprocess.run(asked, env=own, capture_output=True, text=True, check=False)

    stream = tables.create_table(**CREATE_TABLE)["TableDescription"]["LatestStreamArn"]
    tables.get_waiter("table_exists").wait(TableName=TABLE, WaiterConfig={"Delay": 1})
    asked = {"EventSourceArn": stream, "FunctionName": "f", "StartingPosition": "TRIM_HORIZON"}
    uuid = functions.create_event_source_mapping(**asked)["UUID"]
    tables.put_item(TableName=TABLE, Item={"pk": {"S": "a"}})
    wait_for(lambda: "RecordRefused" in command("dead-letters", uuid).stdout or None, "its letter")

    visitor = Visitor(console_of(server))
    quoting = [
        command("list").stdout,
        command("dead-letters", uuid).stdout,
        command("redrive", uuid).stderr,
        visitor.get(f"/tables/{TABLE}/triggers/{uuid}").text,
    ]
    others = functions.get_function(FunctionName="f"), functions.list_event_source_mappings()
    files = [it for it in (tmp_path / "data").rglob("*") if it.is_file()]
    assert server.stop() == 0
    stored = [it.read_bytes() for it in files if it.exists()]
    shown = str([quoting, others, server.written, audit.read_text(), stored])

    assert set(index.authorizations) == {f"Basic {BASIC}"}
    assert ["(left out)" in each for each in quoting] == [True] * 4
    assert "CreateEventSourceMapping" in audit.read_text()
    assert [each for each in (USER, PASSWORD, BASIC) if each in shown] == []
