"""Items that are hard to show and to edit, and the forms of the console's pages of items."""

from __future__ import annotations

import copy
import html
import json
import re
from contextlib import closing

from stator_core.model.values.item import validate_item
from support import sample_values
from support.access.access_policies import document
from support.backups import item_files
from support.console.console_visitor import Shown, Visitor
from support.service_clients import client_of

HOSTILE = "<img src=x onerror=alert(1)>'\"&amp; $(id) `id` {{7*7}}"
DIGITS = "1234567890123456789012345678901234567.8"
SCHEMA = item_files.SCHEMA
AWKWARD = {
    "pk": {"S": HOSTILE},
    HOSTILE: {"S": "\r\n a\rb\n\x00\u2028</textarea>"},
    "digits": {"N": DIGITS},
    "empty": {"S": ""},
    "bytes": {"B": "AP8="},
    "tags": {"SS": ["", "a"]},
    "deep": {"M": {"l": {"L": [{"NS": ["1", DIGITS]}, {"BS": ["AA=="]}, {"NULL": True}]}}},
    "flag": {"BOOL": False},
}


def canonical(item: dict) -> dict:
    validate_item(made := copy.deepcopy(item))
    return made


items = sample_values.items.map(lambda item: canonical(item | {"pk": {"S": "a"}}))


def put(connection, table: str, *given: dict) -> None:
    for start in range(0, len(given), 25):
        puts = [{"PutRequest": {"Item": item}} for item in given[start : start + 25]]
        answer = connection.call("BatchWriteItem", {"RequestItems": {table: puts}})
        assert answer.body == {"UnprocessedItems": {}}


def stored(connection, table: str) -> list[dict]:
    """Of a table under 1 MB."""
    found = connection.call("Scan", {"TableName": table, "ConsistentRead": True}).body["Items"]
    return sorted(found, key=lambda item: json.dumps([item["pk"], item.get("sk")]))


def named(count: int, **others: dict) -> list[dict]:
    return [{"pk": {"S": f"{at:04}"}, "n": {"N": str(at)}, **others} for at in range(count)]


def fields_of(shown: Shown) -> dict[str, str]:
    """The hidden fields and the text areas of the first form that has any."""
    form = next(it for it in shown.html.split("</form>") if 'type="hidden"' in it)
    hidden = re.findall(r'type="hidden" name="(\w+)" value="([^"]*)"', form)
    areas = re.findall(r'<textarea name="(\w+)"[^>]*>\n([^<]*)', form)
    return {name: html.unescape(value) for name, value in hidden + areas}


def deleting_form_of(shown: Shown) -> dict[str, str]:
    """The hidden fields of the form that deletes, in the grid or in the editor."""
    form = shown.html.partition('id="selection"')[2]
    return fields_of(Shown(shown.status, shown.headers, form))


def button_of(shown: Shown, label: str) -> dict[str, str]:
    found = re.search(rf'<button name="(\w+)" value="([^"]*)"[^>]*>{label}<', shown.html)
    assert found, shown.text
    return {found[1]: html.unescape(found[2])}


def keys_of(shown: Shown) -> list[list[str]]:
    found = re.findall(r'name="key" value="([^"]*)"', shown.html)
    return [json.loads(html.unescape(each)) for each in found]


def outcome(shown: Shown) -> dict:
    """The last line of an answer that tells its progress."""
    assert shown.status == 200, shown.text
    return json.loads(shown.html.splitlines()[-1])


def upload(visitor: Visitor, table: str, content: str | bytes, **fields: str) -> Shown:
    parts = [(f'name="{name}"', value.encode()) for name, value in fields.items()]
    content = content if isinstance(content, bytes) else content.encode()
    body = b"".join(
        f"--cut\r\nContent-Disposition: form-data; {names}\r\n\r\n".encode() + value + b"\r\n"
        for names, value in (*parts, ('name="file"; filename="items"', content))
    )
    kind = "multipart/form-data; boundary=cut"
    headers = {"Content-Type": kind, "Origin": visitor.url, "X-Console": "1"}
    return visitor.send("POST", f"/tables/{table}/items/upload", body + b"--cut--\r\n", headers)


def key_of_new_user(url: str, name: str, *statements: dict) -> tuple[str, str]:
    """The id and the secret of a user with this policy."""
    with closing(client_of("iam", url, "query")) as iam:
        iam.create_user(UserName=name)
        iam.put_user_policy(UserName=name, PolicyName="own", PolicyDocument=document(*statements))
        key = iam.create_access_key(UserName=name)["AccessKey"]
    return key["AccessKeyId"], key["SecretAccessKey"]


def signed_in(console_url: str, url: str, name: str, *statements: dict) -> Visitor:
    """As a new user with this policy."""
    return Visitor(console_url).sign_in(*key_of_new_user(url, name, *statements))
