"""The definitions of vector indexes that are just within the rules."""

from stator_core.model.tables.table import KeyAttribute
from support.table_bodies import active, attributes, create_body
from support.vectors import vector_index


def test_the_hash_element_is_the_key_wherever_it_stands_in_the_schema():
    given = vector_index(hash_="shop", filters="pk")
    given["SearchSchema"].reverse()

    table = active(
        create_body(AttributeDefinitions=attributes(pk="S", shop="N"), VectorIndexes=[given])
    )

    assert table.index("near").key_schema.hash == (KeyAttribute("shop", "N"),)


def test_indexes_of_different_attributes_may_have_the_least_and_the_most_dimensions():
    other = vector_index("wide", 4_096, VectorAttribute={"AttributeName": "w"})

    table = active(create_body(VectorIndexes=[vector_index(dimensions=1), other]))

    assert [table.index(name).vector.dimensions for name in ("near", "wide")] == [1, 4_096]
