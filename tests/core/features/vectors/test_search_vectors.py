"""A search reads only an index that is complete, and only the hash of its HASH value."""

from dataclasses import replace

import pytest

from stator_core.errors import ValidationException
from stator_core.features.vectors.search_vectors import parse
from support.table_bodies import active, attributes, create_body
from support.vectors import search, vector_index

TABLE = active(
    create_body(
        AttributeDefinitions=attributes(pk="S", shop="N"),
        VectorIndexes=[vector_index(hash_="shop")],
    )
)


def hashes(shop, table=TABLE):
    _, bound = parse(search(1, 2, 3, where={"shop": {"N": shop}}, TableName="Music")).bind(table)
    return range(bound.start, bound.end)


def test_a_hash_value_selects_one_hash_however_it_is_spelt():
    assert hashes("10") == hashes("1.0E1") != hashes("11")
    assert len(hashes("10")) == 1


@pytest.mark.parametrize(
    "status, backfilling, said",
    [
        ("CREATING", False, "does not have"),
        ("CREATING", True, "backfilling"),
        ("DELETING", None, "does not have"),
    ],
)
def test_an_index_that_may_lack_entries_is_not_searched(status, backfilling, said):
    index = replace(TABLE.index("near"), status=status, backfilling=backfilling)

    with pytest.raises(ValidationException, match=said):
        hashes("1", TABLE.changed(global_indexes=(index,)))
