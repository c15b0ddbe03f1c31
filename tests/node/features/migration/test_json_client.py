"""Each side's own profile, with the permissions that the reference lists, over TLS or a proxy."""

from __future__ import annotations

import json
import re
from types import SimpleNamespace

import pytest

from docs.pages import ROOT, table_rows
from support.blackbox import free_port
from support.machine.certificates import Authority
from support.migrating import Migrate, Proxy, Side

pytestmark = [pytest.mark.long, pytest.mark.thorough]

KEYS = {"source": ("AKIASOURCE00EXAMPLE", "one"), "target": ("AKIATARGET00EXAMPLE", "other")}


def access_file(path, side, rows):
    statements = [
        {
            "Effect": "Allow",
            "Action": [f"dynamodb:{each}" for each in re.findall(r"`([A-Z]\w+)`", cell)],
            "Resource": f"arn:aws:dynamodb:*:*:table/{table}",
        }
        for table, cell in rows.items()
    ]
    user = {"policies": ["migrate"], "keys": [dict(zip(("id", "secret"), KEYS[side], strict=True))]}
    policies = {"migrate": {"Version": "2012-10-17", "Statement": statements}}
    path.write_text(json.dumps({"policies": policies, "users": {"migrate": user}}))
    path.chmod(0o600)
    return f"--access={path}"


def test_two_profiles_with_the_listed_permissions_are_enough(start_stator, tmp_path):
    page = (ROOT / "docs" / "migration" / "reference.md").read_text()
    reading, writing, keeping = (row[1] for row in table_rows(page, "side"))
    first = start_stator()
    source = Side(first.url)
    name = source.create(30, stream=None, Tags=[{"Key": "team", "Value": "shop"}])
    expiry = {"Enabled": True, "AttributeName": "until"}
    source.call("UpdateTimeToLive", TableName=name, TimeToLiveSpecification=expiry)
    first.stop()
    source = start_stator(access_file(tmp_path / "one.yaml", "source", {f"{name}*": reading}))
    authority = Authority(tmp_path, "authority")
    certificate, key = authority.sign("target")
    server = start_stator(
        access_file(
            tmp_path / "other.yaml", "target", {name: writing, "stator-migrations": keeping}
        ),
        f"--https-certificate={certificate}",
        f"--https-key={key}",
        data=tmp_path / "target",
    )
    target = SimpleNamespace(url=f"https://127.0.0.1:{server.port}")
    given = {"Version": 1, "AccessKeyId": KEYS["source"][0], "SecretAccessKey": KEYS["source"][1]}
    profiles = {"source": given, "ended": given | {"Expiration": "2020-01-01T00:00:00Z"}}
    config = ""
    for profile, credentials in profiles.items():
        (tmp_path / profile).write_text(json.dumps(credentials))
        config += f"[profile {profile}]\ncredential_process = cat {tmp_path / profile}\n"
    keys = "aws_access_key_id = {}\naws_secret_access_key = {}\n".format(*KEYS["target"])
    config += f"[profile trusting]\n{keys}ca_bundle = {authority.certificate}\n"
    config += f"[profile doubting]\n{keys}"
    (tmp_path / "config").write_text(config)
    environment = {"AWS_CONFIG_FILE": f"{tmp_path}/config", "REQUESTS_CA_BUNDLE": None}

    def run(one, other, code):
        words = f"--source-profile={one}", f"--target-profile={other}", "--enable-stream"
        return migrate("run", name, "--finish", *words, code=code, **environment)

    with Migrate(tmp_path, source, target) as migrate:
        assert "the source's credentials have ended" in run("ended", "trusting", 1)
        assert "credentials have ended or are wrong" in run("trusting", "trusting", 1)
        assert "CERTIFICATE_VERIFY_FAILED" in run("source", "doubting", 1)
        said = run("source", "trusting", 0)

    assert "30 items compared: equal" in said and "warning" not in said


def test_the_proxy_of_the_environment_is_used(target, tmp_path):
    nobody = SimpleNamespace(url=f"http://127.0.0.1:{free_port()}")
    with Proxy(target) as proxy, Migrate(tmp_path, nobody, nobody) as migrate:
        through = {"http_proxy": proxy.url, "no_proxy": None, "NO_PROXY": None}
        assert "knows no migration" in migrate("status", "Orders", code=1, **through)

    assert [each for each, _ in proxy.requests] == ["GetItem"]
