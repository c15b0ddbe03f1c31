"""Files and folders of access, in both forms."""

from __future__ import annotations

import json

import pytest

from stator_core.located import FileRefused
from stator_node.features.access.manifests.files import BYTES_MAX, read
from support.access.web_identity import NUMBER, Issuer
from support.blackbox import ROOT

OBJECTS = (ROOT / "examples" / "access" / "objects.yaml").read_text()
SHORT = (ROOT / "examples" / "access" / "local.yaml").read_text()
SECRET = """
apiVersion: v1
kind: Secret
metadata: {name: report-key}
stringData: {AWS_ACCESS_KEY_ID: ID, AWS_SECRET_ACCESS_KEY: 007}
"""
POLICY = {"Statement": {"Effect": "Allow", "Action": "dynamodb:Scan", "Resource": "*"}}


def declared(folder, files):
    for name, text in files.items():
        (folder / name).parent.mkdir(exist_ok=True)
        (folder / name).write_text(text)
    return read(folder, "111122223333", set())


def test_a_folder_has_manifests_their_secrets_and_other_things(tmp_path):
    others = {
        "table.yaml": (ROOT / "examples" / "manifests" / "table.yaml").read_text(),
        "notes.txt": "?",
        ".#objects.yaml": "?",
        ".git/x.json": "?",
    }

    found = declared(tmp_path, {"objects.yaml": OBJECTS, "keys/report.YML": SECRET, **others})

    assert {part: list(named) for part, named in found.items()} == {
        "policies": ["read-customers", "write-customers"],
        "groups": ["readers"],
        "users": ["report"],
        "keys": ["ID"],
        "roles": ["shop"],
    }
    assert found["keys"]["ID"]["secret"] == "007"


@pytest.mark.parametrize("given", [POLICY, json.dumps(POLICY), "scan.json", "file://scan.json"])
def test_both_forms_and_every_way_to_give_a_policy_declare_the_same(tmp_path, given):
    beside = {"scan.json": json.dumps(POLICY, indent="\t")}
    manifest = {"kind": "AccessPolicy", "metadata": {"name": "p"}, "spec": {"document": given}}

    for form in ({"policies": {"p": given}}, {"kind": "List", "items": [manifest]}, [manifest]):
        found = declared(tmp_path, {"access.json": json.dumps(form), **beside})

        assert json.loads(found["policies"]["p"]["document"]) == POLICY


@pytest.mark.parametrize(
    "text, words",
    [
        (SHORT.replace(":Query", ":Qery"), "line 7: .*statement 1, Action: .*dynamodb:Query"),
        (SHORT.replace("[read-", "[reed-"), "line 16: .*did you mean read-customers"),
        (SHORT.replace("expiresAt", "expires"), "line 20: .*did you mean expiresAt"),
        (SHORT.replace("secret: admin-secret", ""), "line 13: a key needs an id and a secret"),
        (SHORT.replace("users:", "user:"), "line 9: expected a manifest with a kind, or"),
        (SHORT.replace("REPORT", "ADMIN0"), "line 18: .* has the same access key id"),
        ("users: [ann]", "line 1: users must be a mapping"),
        ("policies:\n  p: gone.json", "line 2: .*gone.json: No such file"),
        ("AKIA hush", "line 1: expected a manifest"),
        (OBJECTS, "line 49: AccessKey report: add the Secret report-key"),
        (OBJECTS.replace("AccessGroup", "AccesGroup"), "line 30: kind must be one of"),
        (OBJECTS.replace("spec:\n  groups", "groups"), "line 40: groups is unknown"),
        (f"{OBJECTS}---{SECRET.replace('007', '')}", "has no AWS_SECRET_ACCESS_KEY"),
        ("#" * (BYTES_MAX + 1), "all files may have"),
    ],
    ids=lambda each: each[-30:],
)
def test_a_bad_file_is_refused_with_file_line_and_cause(tmp_path, text, words):
    with pytest.raises(FileRefused, match=f"a.yaml.*{words}") as refused:
        declared(tmp_path, {"a.yaml": text})

    assert "hush" not in str(refused.value)


def test_a_flaw_in_a_file_beside_it_names_that_file(tmp_path):
    files = {"a.yaml": "users: {ann: {policies: p}}\npolicies: {p: p.json}"}
    bad = json.dumps(POLICY, indent=1).replace("Allow", "allow")

    with pytest.raises(FileRefused, match=r"p\.json, line 3: .*Allow or Deny"):
        declared(tmp_path, files | {"p.json": bad})


def test_a_folder_without_files_is_refused_and_a_comment_declares_nothing(tmp_path):
    with pytest.raises(FileRefused, match="holds no file"):
        declared(tmp_path, {})

    assert declared(tmp_path, {"a.yaml": "# nobody"}) == {}


JWKS = Issuer().provider()["jwks"]


def with_provider(folder, spec):
    (folder / "keys.json").write_text(JWKS)
    (folder / "access.yaml").write_text(f"providers:\n  https://id.example/:\n    {spec}\n")
    return read(folder, NUMBER, set())["providers"]


@pytest.mark.parametrize("jwks", ["keys.json", JWKS, f"'{JWKS}'"], ids=["file", "mapping", "text"])
def test_its_keys_stand_beside_it_or_in_place(tmp_path, jwks):
    found = with_provider(tmp_path, f"audiences: stator\n    jwks: {jwks}")["id.example"]

    assert (found["audiences"], json.loads(found["jwks"])) == (["stator"], json.loads(JWKS))


@pytest.mark.parametrize(
    "spec,said",
    [
        ("jwks: keys.json", "line 2: provider id.example: give it audiences"),
        ("audience: a", "line 3: provider id.example: there is no member audience"),
        ("audiences: {a: b}\n    jwks: keys.json", "line 3: provider id.example: audiences"),
        ("audiences: a", "jwks must be a key set"),
        ("audiences: a\n    jwks: https://id.example/keys", "line 4: .* jwks must be a key set"),
        ("audiences: a\n    jwks: gone.json", "line 4: .*gone.json: No such file"),
        ("{audiences: a, jwks: keys.json}\n  id.example: {audiences: b, jwks: keys.json}", "twice"),
    ],
)
def test_a_mistake_is_told_with_its_line(tmp_path, spec, said):
    with pytest.raises(FileRefused, match=said):
        with_provider(tmp_path, spec)
