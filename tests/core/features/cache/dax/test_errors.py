"""An error's codes tell a client whether to send its request again."""

from __future__ import annotations

import pytest

from stator_core import errors
from stator_core.features.cache.dax.cbor import Malformed
from stator_core.features.cache.dax.errors import MayBeWritten, write_error
from support.dax_wire import split

PYTHON = "DaxPythonClient-2.1.0"


@pytest.mark.parametrize(
    "error, agent, codes",
    [
        (errors.ConditionalCheckFailedException("m"), "other", [4, 37, 38, 39, 43]),
        (errors.ConditionalCheckFailedException("m"), PYTHON, [3, 37, 38, 39, 43]),
        (errors.ThrottlingException("m"), PYTHON, [4, 37, 38, 39, 50]),
        (errors.ExpiredTokenException("m"), "other", [4, 23, 31, 33]),
        (errors.ServiceUnavailable("m"), "other", [1, 37, 38]),
        (Malformed("m"), "other", [4, 37, 38, 39, 46]),
    ],
)
def test_codes_message_and_name(error, agent, codes):
    details = ["id", error.name(), error.http_status]
    assert split(write_error(error, "id", agent)) == [codes, "m", details]


def test_a_write_that_may_have_happened_is_never_repeated():
    error = MayBeWritten(errors.InternalServerError("m"))
    assert split(write_error(error, "id", PYTHON)) == [[3], "m", ["id", "InternalServerError", 400]]
