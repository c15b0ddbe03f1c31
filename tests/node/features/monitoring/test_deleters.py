"""The log names whoever has deleted a table, or may have."""

import pytest

from stator_core.errors import InternalServerError, ResourceNotFoundException
from stator_node.features.monitoring.deleters import log_deleters
from stator_node.interfaces import Caller, Origin
from stator_node.pending import failed


@pytest.mark.parametrize(
    "answer, lines",
    [
        (b"{}", [r"table Art was deleted by access key a\nb from 10.0.0.7"]),
        (
            failed(InternalServerError("?")),
            [r"table Art may have been deleted by access key a\nb from 10.0.0.7"],
        ),
        (failed(ResourceNotFoundException("no")), []),
    ],
)
def test_only_a_refusal_leaves_no_line(answer, lines, caplog):
    caplog.set_level("INFO")
    operations = {"DeleteTable": lambda *_: answer}
    log_deleters(operations)

    operations["DeleteTable"](
        {"TableName": "Art"}, Caller("a\nb", "", "", origin=Origin("10.0.0.7"))
    )

    assert caplog.messages == lines
