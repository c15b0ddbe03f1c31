"""Descriptors of tables that are deleted and undeleted."""

from stator_core.model.tables.deleted import table_deleted
from stator_core.model.tables.deletion import Deletion
from stator_core.model.tables.table import StreamSpecification
from support.table_bodies import NOW, active, create_body

LABEL = "2020-01-01T00:00:00.000"
STREAMED = active(create_body()).changed(
    stream=StreamSpecification(True, "KEYS_ONLY"), latest_stream_label=LABEL
)


def kept(table=STREAMED, **changes):
    deletion = Deletion(NOW, "REQUESTED", "DeleteTable", NOW + 60)
    return table_deleted(table.changed(status="DELETING", deletion=deletion, **changes))
