"""What the catalog says to a request that has found no table or index at its partition."""

import pytest

from stator_core.errors import ResourceNotFoundException, ServiceUnavailable, ValidationException
from stator_node.engine.cluster_client.catalog_copy import CatalogCopy, denial_of
from support.deleted_tables.kept_tables import kept, undeleted
from support.engine.scripted_links import music

TABLE = music()


@pytest.mark.parametrize(
    "records, name, denial",
    [
        ([TABLE], "Music", type(None)),
        ([], "Music", ResourceNotFoundException),
        ([kept(TABLE)], "Music", ResourceNotFoundException),
        ([undeleted(TABLE)], "Music", ResourceNotFoundException),
        ([kept(TABLE), music(9).changed(status="CREATING")], "Music", ResourceNotFoundException),
        ([kept(TABLE), music(9)], "Music", ServiceUnavailable),
        ([music(9)], "Music/Index", ValidationException),
        ([TABLE], None, type(None)),
        ([music(9)], None, ResourceNotFoundException),
    ],
)
def test_a_name_is_denied_only_if_no_table_serves_under_it(records, name, denial):
    assert type(denial_of(CatalogCopy(records), TABLE.identifier, name)) is denial


def test_a_table_without_a_record_is_gone_unless_it_is_newer_than_the_copy():
    copy = CatalogCopy([music(9)], 5)

    assert copy.has_dropped(TABLE.changed(revision=5))
    assert not copy.has_dropped(TABLE.changed(revision=6))
    assert not copy.has_dropped(music(9))
