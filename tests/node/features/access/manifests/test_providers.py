"""Issuers of tokens in a file."""

import json

import pytest

from stator_core.located import FileRefused
from stator_node.features.access.manifests.files import read
from support.access.web_identity import NUMBER, Issuer

JWKS = Issuer().provider()["jwks"]


def declared(folder, spec):
    (folder / "keys.json").write_text(JWKS)
    (folder / "access.yaml").write_text(f"providers:\n  https://id.example/:\n    {spec}\n")
    return read(folder, NUMBER, set())["providers"]


@pytest.mark.parametrize("jwks", ["keys.json", JWKS, f"'{JWKS}'"], ids=["file", "mapping", "text"])
def test_its_keys_stand_beside_it_or_in_place(tmp_path, jwks):
    found = declared(tmp_path, f"audiences: stator\n    jwks: {jwks}")["id.example"]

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
        declared(tmp_path, spec)
