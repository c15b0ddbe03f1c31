"""The permission that SearchVectors needs: that of its name, on the index."""

from __future__ import annotations

from stator_core.features.access.authorization.required import Permission, TableLookup
from stator_core.features.vectors import search_vectors
from stator_core.json_types import Body


def of_search(body: Body, table_lookup: TableLookup) -> list[Permission]:
    request = search_vectors.parse(body)
    return [table_lookup.on_table("SearchVectors", request.table_name, {}, request.index_name)]
