"""Access keys as AWS's tools print them and people type them."""

import pytest

from stator_node.api.access_key_forms import (
    AccessKey,
    AccessKeysRefused,
    parse_environment,
    parse_file,
)

BOTH = {"A": AccessKey("A", "s/+="), "B": AccessKey("B", "t")}
HEADER = "\ufeffAccess key ID,Secret access key\r\n"


@pytest.mark.parametrize(
    "text",
    ['"A:s/+=,B:t"', "'A:s/+=','B:t'", '"A":"s/+=", B:"t"', "A:s/+=\r\nB:t\n", "A: s/+=, B : t"],
)
def test_the_variable_may_have_quotes_lines_and_blanks(text):
    assert parse_environment(text) == BOTH


@pytest.mark.parametrize(
    "text",
    [
        'A: s/+=\n"B" "t"',
        (
            '[{"AccessKey": {"UserName": "u", "AccessKeyId": "A", "SecretAccessKey": "s/+="}},\n'
            '{"Version": 1, "AccessKeyId": "B", "SecretAccessKey": "t"}]'
        ),
        f"{HEADER}A,s/+=\r\n,\r\n{HEADER}B,t\r\n",
        "Secret access key\tAccess key ID\ns/+=\tA\nt\tB",
        'User name;Password;Access key ID;Secret access key;Link\nu;"p;q";A;s/+=;l\n;;B;t;l',
        (
            "; mine\n[default]\naws_access_key_id = A\naws_secret_access_key = s/+= # new\n"
            "[profile role]\nrole_arn = arn:aws:iam::1:role/r\n"
            "[b]\nAWS_ACCESS_KEY_ID=B\nAWS_SECRET_ACCESS_KEY=t\nregion=eu-west-1\n"
            "[b again]\naws_secret_access_key=t\naws_access_key_id=B\n"
        ),
    ],
    ids=["lines", "iam", "console", "reordered", "spreadsheet", "credentials"],
)
def test_every_form_of_a_file_gives_the_same_keys(text):
    assert parse_file(text, "keys") == BOTH


@pytest.mark.parametrize(
    "text",
    [
        (
            '{"Credentials": {"AccessKeyId": "A", "SecretAccessKey": "s", "SessionToken": "t==",'
            '"Expiration": "2027-01-15T08:00:00+00:00"}}'
        ),
        (
            'export AWS_ACCESS_KEY_ID=A\nexport AWS_SECRET_ACCESS_KEY="s"\n'
            "export AWS_SESSION_TOKEN=t==\nexport AWS_CREDENTIAL_EXPIRATION=2027-01-15T08:00:00Z"
        ),
    ],
    ids=["sts", "exported"],
)
def test_a_temporary_key_keeps_its_token_and_its_end(text):
    assert parse_file(text, "keys") == {"A": AccessKey("A", "s", "t==", 1_800_000_000.0)}


def test_signs_in_a_secret_are_its_own():
    assert parse_file('A "#s;"', "keys")["A"].secret_access_key == '"#s;"'
    assert parse_environment("A:'s: t")["A"].secret_access_key == "'s: t"


@pytest.mark.parametrize(
    "text, reason",
    [
        (f"{HEADER}A,hush\nB\n", "line 3: SecretAccessKey"),
        ("\n[a]\naws_secret_access_key=hush", "line 2: AccessKeyId"),
        ("[a]\naws_access_key_id=A\nhush", "line 3: neither"),
        ("aws_secret_access_key=hush\n" * 2, "line 2: aws_secret_access_key is there twice"),
        ('{\n"SecretAccessKey": hush}', "line 2: not JSON"),
        ('"A hush"', "line 1: a stray quote"),
    ],
)
def test_a_refusal_names_the_line_and_no_secret(text, reason):
    with pytest.raises(AccessKeysRefused, match=f"^keys, {reason}") as refused:
        parse_file(text, "keys")
    assert "hush" not in str(refused.value)
