"""The code to copy, read by a shell and by Python. The views' tests run it against a server."""

import json
import subprocess
import sys
from types import SimpleNamespace

import pytest

from stator_node.features.console.items.code import code_of
from support.console.console_items import HOSTILE

PLACE = "http://127.0.0.1:1", "us-east-1"


def words_of(request):
    script = "aws() { printf '%s\\0' \"$@\"; }\n" + code_of("ExecuteStatement", request, *PLACE).cli
    done = subprocess.run(["sh", "-c", script], capture_output=True, check=True)
    return done.stdout.decode().split("\0")[2:-5]


def test_a_shell_takes_text_as_text():
    values = [{"S": f"{HOSTILE}\0\n\\"}]
    words = words_of({"Statement": f"{HOSTILE}\n!", "Parameters": values, "ConsistentRead": False})

    assert words[:3] == ["--statement", f"{HOSTILE}\n!", "--parameters"]
    assert (json.loads(words[3]), words[4:]) == (values, ["--no-consistent-read"])
    assert words_of({"Statement": "--x"}) == ["--statement=--x"]


@pytest.mark.parametrize("text", ["file://notes", "a\0b", "a\rb\x1b[201~"])
def test_what_an_argument_cannot_carry_goes_as_json(text):
    option, given = words_of({"Statement": text})

    assert (option, json.loads(given)) == ("--cli-input-json", {"Statement": text})


def test_python_takes_text_as_text_and_binaries_as_bytes(monkeypatch):
    client = SimpleNamespace(scan=lambda **members: {"Items": [], "asked": members})
    monkeypatch.setitem(sys.modules, "boto3", SimpleNamespace(client=lambda *_, **__: client))
    request = {"ExclusiveStartKey": {"B": {"S": HOSTILE}, "k": {"L": [{"BS": ["AP8="]}]}}}

    exec(code_of("Scan", request, *PLACE).boto3, names := {})

    wanted = {"B": {"S": HOSTILE}, "k": {"L": [{"BS": [b"\0\xff"]}]}}
    assert names["answer"]["asked"] == {"ExclusiveStartKey": wanted}


def test_javascript_takes_text_as_text_and_binaries_as_bytes():
    value = {"M": {"__proto__": {"BS": ["AP8="]}, "a b": {"S": '`${x}`"\u2028'}}}

    code = code_of("Query", {"ExpressionAttributeValues": {":v": value}}, *PLACE).javascript

    assert '{ ":v": { M: { ["__proto__"]: { BS: [Buffer.from("AP8=", "base64")] }, ' in code
    assert r'"a b": { S: "`${x}`\"\u2028" }' in code and "new QueryCommand({" in code
