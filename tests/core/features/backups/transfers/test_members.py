"""The names of buckets are judged as by AWS's pattern, without its cubic time."""

import re
from itertools import product

from stator_core.features.backups.transfers.members import collect_bucket
from stator_core.requests.members.constraints import Violations


def is_taken(name):
    collect_bucket(violations := Violations(), "s3Bucket", {"S3Bucket": name})
    return not violations


def test_every_short_name_is_judged_as_aws_does():
    pattern = re.compile(r"[a-z0-9A-Z]+[\.\-\w]*[a-z0-9A-Z]+", re.ASCII)
    names = ["".join(each) for length in range(4) for each in product("aZ0._-/é\n", repeat=length)]

    assert list(filter(is_taken, names)) == list(filter(pattern.fullmatch, names))


def test_a_long_name_is_refused_in_time():
    assert is_taken("a" * 255)
    assert not is_taken("a" * 256) and not is_taken("a" * 100_000 + "!")
