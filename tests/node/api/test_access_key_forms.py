"""Access keys as AWS's tools print them and people type them. No other line becomes a key."""

import pytest

from stator_node.api.access_key_forms import (
    AccessKey,
    AccessKeysRefused,
    parse_environment,
    parse_file,
)

BOTH = {"AKIA1": AccessKey("AKIA1", "s/+="), "B": AccessKey("B", "t")}
HEADER = "Access key ID,Secret access key\n"


@pytest.mark.parametrize("text", ["AKIA1:s/+=\r\nB:t\n", "AKIA1: s/+=, B : t"])
def test_the_variable_may_have_lines_and_blanks(text):
    assert parse_environment(text) == BOTH


@pytest.mark.parametrize("text", ['"A:hush"', "B:t,#old:hush", "B:t,hush"])
def test_an_entry_of_the_variable_that_is_no_key_is_refused(text):
    with pytest.raises(AccessKeysRefused, match=r"^STATOR_ACCESS_KEYS, entry \d") as refused:
        parse_environment(text)
    assert "hush" not in str(refused.value)


@pytest.mark.parametrize(
    "text",
    [
        '# ours\n\n  AKIA1\ts/+= # new\n"B" "t"',
        (
            '[{"AccessKey": {"UserName": "u", "AccessKeyId": "AKIA1", "SecretAccessKey": "s/+="}},'
            '\n{"Version": 1, "AccessKeyId": "B", "SecretAccessKey": "t"}]'
        ),
        (
            "AccessKey:\n  AccessKeyId: AKIA1\n  SecretAccessKey: 's/+='\n  Status: Active\n"
            "---\n- {AccessKeyId: B, SecretAccessKey: t}"
        ),
        (
            "; mine\n[default]\naws_access_key_id = AKIA1\naws_secret_access_key = s/+= # new\n"
            "[profile role]\nrole_arn = arn:aws:iam::1:role/r\n"
            "[b]\nAWS_ACCESS_KEY_ID=B\nAWS_SECRET_ACCESS_KEY=t\nregion=eu-west-1\n"
            "[b again]\naws_secret_access_key=t\naws_access_key_id=B\n"
        ),
    ],
    ids=["lines", "iam", "yaml", "credentials"],
)
def test_every_form_of_a_file_gives_the_same_keys(text):
    assert parse_file(text, "keys") == BOTH


@pytest.mark.parametrize(
    "text",
    [
        f"{HEADER}AKIA1,s/+=\n,\n#C,revoked\n{HEADER}AKIA2,t\n",
        "Access key ID\tSecret access key\nAKIA1\ts/+=\nAKIA2\tt",
        "Secret access key\tAccess key ID\ns/+=\tAKIA1\nt\tAKIA2",
        'User name;Password;Access key ID;Secret access key;To\nu;"p;q";AKIA1;s/+=;l\n;;AKIA2;t;l',
    ],
    ids=["console", "tabs", "reordered", "spreadsheet"],
)
def test_every_form_of_a_download_gives_the_same_keys(text):
    assert [*parse_file(text, "keys").values()] == [BOTH["AKIA1"], AccessKey("AKIA2", "t")]


def test_a_download_for_the_root_user_is_read():
    text = "AWSAccessKeyId=AKIA1\nAWSSecretKey=s/+="

    assert parse_file(text, "rootkey.csv") == {"AKIA1": BOTH["AKIA1"]}


EXPORTED = (
    '{0}AWS_ACCESS_KEY_ID=A\n{0}AWS_SECRET_ACCESS_KEY="s" # Bob\'s\n{0}AWS_REGION=eu-west-1\n'
    "{0}AWS_SESSION_TOKEN=t==\n{0}AWS_CREDENTIAL_EXPIRATION=2027-01-15T08:00:00Z"
)


@pytest.mark.parametrize(
    "text",
    [
        (
            '{"Credentials": {"AccessKeyId": "A", "SecretAccessKey": "s", "SessionToken": "t==",'
            '"Expiration": "2027-01-15T08:00:00+00:00"}}'
        ),
        *map(EXPORTED.format, ("export ", "", "$Env:", "set ")),
    ],
    ids=["sts", "env", "env-no-export", "powershell", "windows-cmd"],
)
def test_a_temporary_key_keeps_its_token_and_its_end(text):
    assert parse_file(text, "keys") == {"A": AccessKey("A", "s", "t==", 1_800_000_000.0)}


def test_signs_in_a_secret_are_its_own():
    shell = "AWS_ACCESS_KEY_ID=A\nAWS_SECRET_ACCESS_KEY=s#t"

    assert parse_file('AKIA1 "#s;"', "keys")["AKIA1"].secret_access_key == '"#s;"'
    assert parse_file(shell, "keys")["A"].secret_access_key == "s#t"
    assert parse_environment("A:'s: t")["A"].secret_access_key == "'s: t"


def test_the_key_that_the_operator_makes_needs_no_quotes():
    assert list(parse_file("STATORABCDEFGHIJKL27 -s_\n", "keys")) == ["STATORABCDEFGHIJKL27"]


@pytest.mark.parametrize(
    "stray",
    [
        *("Production keys", "ACCESS KEYS", "access_key_id secret_access_key", "admin hush"),
        *("// AKIA2 hush", ";AKIA2 hush", "/*", "region: us-east-1", "AKIA2: hush", "[shop]"),
        *("AWS_ACCESS_KEY_ID AKIA2", "AKIA2", "AKIA2 hush hush", '"A hush"', "=====", "a,hush"),
        *("Keys:", "-----", "- ours", "; ours", "AKIA2 #hush"),
    ],
)
def test_a_stray_line_is_refused_wherever_it_stands(stray):
    with pytest.raises(AccessKeysRefused, match=r"^keys, line 3: not `ID SECRET`") as below:
        parse_file(f"# mine\nAKIA1 hush\n{stray}\n", "keys")
    with pytest.raises(AccessKeysRefused, match=r"^keys, line 1: not `ID SECRET`") as above:
        parse_file(f"{stray}\nAKIA1 hush\n", "keys")
    assert "hush" not in f"{below.value} {above.value}"


@pytest.mark.parametrize(
    "text, reason",
    [
        (f"sep=,\n{HEADER}AKIA1,hush", "line 1: .* Begin a comment with #"),
        (f"{HEADER}AKIA1,hush\nAKIA2,\n", "line 3: SecretAccessKey is missing"),
        (f"{HEADER}AKIA1,hush\nhush\n", "line 3: the header has 2 columns"),
        (f"{HEADER};AKIA1,hush\n", "line 2: not a key with an id like AWS's"),
        (f"{HEADER}AKIA1,hush\nTotal,1\n", "line 3: not a key with an id like AWS's"),
        (f"{HEADER}AKIA1,hush\nRemember, hush\n", "line 3: not a key with an id like AWS's"),
        ("# mine\n- AccessKeyId: ;A\n  SecretAccessKey: hush", "line 2: an access key id begins"),
        (f'{HEADER}A,"hush\n', "line 2: not CSV"),
        ("\n[a]\naws_secret_access_key=hush", "line 2: AccessKeyId is missing"),
        ("[a]\naws_access_key_id=A\nhush", "line 3: neither"),
        ("[a]\naws_access_key_id=A\naws_secret_access_key=hush\n  note", "line 4: neither"),
        ("[a]\n" + "aws_secret_access_key=hush\n" * 2, "line 3: this is there twice"),
        ("; mine\naws_secret_access_key=hush", "line 2: `.profile.` must be above"),
        ("AWS_SECRET_ACCESS_KEY=hush\n" * 2, "line 2: this is there twice"),
        ("AWS_ACCESS_KEY_ID=A\naws_access_key_id=B", "line 2: this is there twice"),
        ("AWS_ACCESS_KEY_ID=A\nAWS_SECRET_ACCESS_KEY=$hush", "line 2: not `NAME=value`"),
        ("AWS_ACCESS_KEY_ID=A\nAWS_SECRET_ACCESS_KEY='hush", "line 2: not `NAME=value`"),
        ("AWS_ACCESS_KEY_ID=A\nunset hush", "line 2: not `NAME=value`"),
        ('{"AccessKeyId": "A"\n"SecretAccessKey": "hush"}', "line 2: neither YAML nor JSON"),
        ("users:\n  shop:\n    keys:\n    - id: A\n      secret: hush", "line 1: .* to --access$"),
    ],
)
def test_a_refusal_names_the_line_and_no_secret(text, reason):
    with pytest.raises(AccessKeysRefused, match=f"^keys, {reason}") as refused:
        parse_file(text, "keys")
    assert "hush" not in str(refused.value)
