"""Which reports of the operator are refused, and with which status."""

from types import SimpleNamespace

import pytest

from stator_node.features.cache.operator_requests import put_caches
from stator_node.features.operator_api.http_messages import OperatorRequest, Refused
from stator_node.interfaces import StorageFailed
from support.virtual_time import run

EMPTY = {"caches": {}, "problems": {}, "taken": {}}


def on_a_full_disk(*_):
    raise StorageFailed("the disk is full")


@pytest.mark.parametrize(
    "members, status, said",
    [
        ({"problems": {}, "taken": {}}, 400, "caches is missing"),  # not: all are deleted
        (EMPTY | {"refusal": "no"}, 400, "caches is not known here"),
        ({"refusal": None}, 400, "refusal is no string"),
        (EMPTY | {"caches": {"orders": {}}}, 400, "a cache cannot be read"),
        (EMPTY | {"caches": {"orders": []}}, 400, "a cache cannot be read"),
        (EMPTY, 503, "the disk is full"),
    ],
)
def test_a_report_that_cannot_be_read_or_stored_is_refused(members, status, said):
    clusters = SimpleNamespace(follow=on_a_full_disk, refuse=pytest.fail)

    with pytest.raises(Refused, match=said) as raised:
        run(put_caches(clusters, OperatorRequest("PUT", ("caches",), {}, members)))

    assert raised.value.status == status
