"""The commands' requests pass an endpoint that verifies signatures, over TLS."""

import pytest

from stator_node.cli.endpoint import Endpoint, Refused, Unanswered
from support.blackbox import ACCESS_KEY, SECRET
from support.machine.certificates import Authority


@pytest.mark.long
def test_requests_are_signed_and_each_refusal_says_its_cause(start_stator, tmp_path):
    authority = Authority(tmp_path, "ours")
    certificate, key = authority.sign("endpoint")
    (tmp_path / "keys").write_text(f"{ACCESS_KEY} {SECRET}\n")
    (tmp_path / "keys").chmod(0o600)
    server = start_stator(
        f"--access-keys={tmp_path}/keys", f"--https-certificate={certificate}", f"--https-key={key}"
    )
    right = {"AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": SECRET}
    right["AWS_CA_BUNDLE"] = str(authority.certificate)

    def ask(**other):
        return Endpoint(f"https://127.0.0.1:{server.port}", right | other).call("ListTables", {})

    assert ask() == {"TableNames": []}
    for name, value, said in [
        ("AWS_SECRET_ACCESS_KEY", "wrong", "InvalidSignatureException"),
        ("AWS_SESSION_TOKEN", "unknown", "security token"),
        ("AWS_SESSION_TOKEN", "two\nlines", "cannot be sent"),
        ("AWS_CA_BUNDLE", "", "is not trusted"),
        ("AWS_CA_BUNDLE", str(tmp_path / "none"), "cannot be read"),
    ]:
        with pytest.raises(Refused, match=said) as refusal:
            ask(**{name: value})
        assert refusal.type is Refused
    server.kill()
    with pytest.raises(Unanswered, match="no answer from"):
        ask()
