"""No stray line of a key file becomes a key, and keys that people chose stay keys."""

import pytest

from stator_node.api.access_key_forms import AccessKeysRefused, parse_environment, parse_file

KEY = "AKIASHOP0000EXAMPLE"
OTHER = "AKIAREPORT00EXAMPLE"
STRAYS = [
    *("access_key_id secret_access_key", "ACCESS_KEY\tSECRET_KEY", "id secret", "Key Secret"),
    *("Access key ID   Secret access key", "<access_key_id> <secret_access_key>"),
    *("// shop", "//old secret1", "; shop", ";old secret1", "-- shop", ":: shop", "REM shop"),
    *("% shop", "/* shop */", "/*\nold secret1\n*/", "<!-- shop -->", "<#\nold secret1\n#>"),
    *("* shop", "- shop", "> shop", "== shop", "--- ---", "=====", "```text", "[shop]"),
    *("[shop] keys", "(old key)", "@echo off", "set -e", "export AWS_REGION=eu-west-1"),
    *("Production keys", "Shop backend", "old credentials", "for shop:", "ACCESS KEYS"),
    *("Staging 2024", "Shop (old)", "todo rotate", "Note: rotate", "region us-east-1"),
    *("region: us-east-1", "User: alice", "Created: 2024-01-01", f"shop: {OTHER}", "secret: x1"),
    *("SHOP_SECRET_ACCESS_KEY: x1", "output= json", "eu-west-1 keys", "1. shop"),
    *("2024-01-01 rotated", "see https://example.com", "enabled: true", "alice (shop)"),
    *("YOUR_ACCESS_KEY YOUR_SECRET_KEY", "access_key_id: secret_access_key"),
]


def pairs(text):
    return {name: key.secret_access_key for name, key in parse_file(text, "keys").items()}


@pytest.mark.parametrize("stray", STRAYS)
def test_a_stray_line_is_no_key_wherever_it_stands(stray):
    assert pairs(f"{stray}\n{KEY} s/+=\n") == {KEY: "s/+="}
    assert pairs(f"test test\n{stray}\n") == {"test": "test"}
    assert pairs(f"# mine\ntest test\n{stray}\n{KEY} s/+=\n") == {"test": "test", KEY: "s/+="}


@pytest.mark.parametrize("title", ["shop backend", "shop backend\n============", "user password"])
def test_a_title_is_known_by_its_place(title):
    assert pairs(f"{title}\n{KEY} s") == {KEY: "s"}


def test_a_heading_is_no_key_when_the_last_key_is_revoked():
    assert pairs(f"key secret\n# {KEY} s\n") == pairs("access_key_id secret_access_key") == {}


@pytest.mark.parametrize(
    "line",
    [
        *("test test", "local local", "dummy secret", "foo bar", "x x", "admin password"),
        *("fakeMyKeyId fakeSecretAccessKey", "minioadmin minioadmin", "user password", "a b"),
        *("DUMMYIDEXAMPLE DUMMYEXAMPLEKEY", "key1 secret1", "Alice s3cr3t", "Test Test"),
        *("shop: shop-secret", '"Shop" "keys"', "key key", "123 456"),
    ],
)
def test_a_chosen_key_is_a_key(line):
    key_id, secret = line.replace('"', "").replace(":", "").split()

    assert pairs(line) == {key_id: secret}
    assert pairs(f"{KEY} s\n{line} # mine\n") == {KEY: "s", key_id: secret}


@pytest.mark.parametrize("line", ["key secret", "access_key secret_key"])
def test_the_names_of_columns_are_a_chosen_key_where_they_head_nothing(line):
    assert pairs(f"# mine\n{line}\n") == dict([line.split()])


@pytest.mark.parametrize(
    "text",
    [
        "AccessKeyId: {0}\nSecretAccessKey: {1}",
        "User: shop\nAccess key ID: {0}\nSecret access key: {1}\nRegion: eu-west-1",
        "Shop keys\n**Access key:** {0}\n**Secret key:** {1}",
        "aws_access_key_id {0}\naws_secret_access_key {1}",
        "ID {0}\nSecret {1}",
        "@echo off\nREM mine\nset AWS_ACCESS_KEY_ID={0}\nset AWS_SECRET_ACCESS_KEY={1}",
        'SET "AWS_ACCESS_KEY_ID={0}"\nSET "AWS_SECRET_ACCESS_KEY={1}"',
        "setx AWS_ACCESS_KEY_ID {0}\nsetx AWS_SECRET_ACCESS_KEY {1}",
        "$Env:AWS_ACCESS_KEY_ID=\"{0}\"\n$env:AWS_SECRET_ACCESS_KEY = '{1}';",
        "set -gx AWS_ACCESS_KEY_ID {0}\nset -x AWS_SECRET_ACCESS_KEY '{1}'\nset -x AWS_REGION r",
        "export AWS_REGION=r\nexport AWS_ACCESS_KEY_ID={0}\nexport AWS_SECRET_ACCESS_KEY={1}",
        "SECRET_KEY=django\nAWS_ACCESS_KEY_ID={0}\nAWS_SECRET_ACCESS_KEY={1}",
        "---\nAccessKey:\n  AccessKeyId: {0}\n  SecretAccessKey: '{1}'\n  Status: Active",
        "keys:\n  - id: {0}\n    secret: {1}",
        "secret id\n{1} {0}",
        "access_key_id,secret_access_key\n{0},{1}\nKey,Secret",
        "My keys, as of May\nID;Access key;Secret key\n7;{0};{1}",
        "| user | Access key | Secret |\n|---|:--|--:|\n| shop | `{0}` | `{1}` |",
        "+----+\n| AccessKeyId | SecretAccessKey |\n+----+\n| {0} | {1} |\n+----+",
    ],
)
def test_labels_shells_and_tables_are_understood(text):
    assert pairs(text.format(KEY, "s/+=")) == {KEY: "s/+="}


def test_labels_may_name_several_keys():
    text = f"AccessKeyId: {KEY}\nSecretAccessKey: a\n\nAccessKeyId: {OTHER}\nSecretAccessKey: b"

    assert pairs(text) == {KEY: "a", OTHER: "b"}


def test_what_is_passed_over_is_told_by_its_line_alone(caplog):
    pairs(f"{KEY} s\npassword: hush")

    assert "keys, line 2 is passed over as a label" in caplog.text
    assert "hush" not in caplog.text


@pytest.mark.parametrize(
    "text, reason",
    [
        ("a b\n/* hush\nc d", "line 2: this comment is never closed"),
        ("a b\nthis is hush", "line 2: not `access_key_id"),
        ("users:\n  shop:\n    keys:\n    - id: A\n      secret: hush", "line 1: .* to --access$"),
        ("SecretAccessKey: hush", "line 1: AccessKeyId"),
        (f"{KEY} hush\nid,secret\na,b", "line 2: a table begins below keys"),
    ],
)
def test_what_is_not_understood_is_refused_by_its_line(text, reason):
    with pytest.raises(AccessKeysRefused, match=f"^keys, {reason}") as refused:
        pairs(text)
    assert "hush" not in str(refused.value)


def test_comments_and_labels_of_the_variable_are_no_keys():
    assert list(parse_environment("#old:secret\nSecretAccessKey:x\ntest:test")) == ["test"]
