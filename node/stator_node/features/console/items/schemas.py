"""The keys of a table and of its indexes, as DescribeTable tells them."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import NamedTuple

from stator_core.limits import HASH_KEY_BYTES_MAX, ITEM_SIZE_BYTES_MAX, RANGE_KEY_BYTES_MAX
from stator_core.model.values.item import Item, item_size, type_of, value_size
from stator_node.features.console.client.api import Api
from stator_node.features.console.client.protocols import Json
from stator_node.features.console.items.values import TYPES, WrongValue, cut, quoted, scalar


class Key(NamedTuple):
    name: str
    type: str
    is_sort_key: bool


@dataclass(frozen=True, slots=True)
class Schema:
    """`sources` has the keys of each index, and under "" those of the table."""

    table: str
    sources: dict[str, tuple[Key, ...]]

    @staticmethod
    def of(described: Json) -> Schema:
        types = {
            it["AttributeName"]: it["AttributeType"] for it in described["AttributeDefinitions"]
        }
        local, others = (described.get(f"{it}SecondaryIndexes", ()) for it in ("Local", "Global"))
        sources = {
            source.get("IndexName", ""): tuple(
                Key(it["AttributeName"], types[it["AttributeName"]], it["KeyType"] == "RANGE")
                for it in source["KeySchema"]
            )
            for source in (described, *local, *others)
        }
        return Schema(described["TableName"], sources)

    @property
    def keys(self) -> tuple[Key, ...]:
        return self.sources[""]

    def keys_in(self, *indexes: str) -> tuple[Key, ...]:
        """The table's, then those of these indexes: all that an entry has, and a page ends with."""
        found: dict[str, Key] = {}
        for source in ("", *indexes):
            for key in self.sources[source]:
                found.setdefault(key.name, key)
        return tuple(found.values())

    def key_of(self, item: Item) -> Item:
        return {key.name: item[key.name] for key in self.keys}

    def label_of(self, item: Item) -> str:
        return " / ".join(cut(each) for each in texts_of(self.keys, item))

    def check(self, item: Item) -> None:
        """What PutItem would refuse, said of the attribute. Raises WrongValue."""
        for key in self.keys_in(*self.sources):
            path, is_own = (key.name,), key in self.keys
            named = f"The {'key' if is_own else 'index key'} {quoted(key.name)}"
            if (value := item.get(key.name)) is None:
                if is_own:
                    raise WrongValue(f"{named} is missing")
            elif key.type not in value:
                wanted, found = TYPES[key.type], TYPES[type_of(value)]
                raise WrongValue(f"{named} must be a {wanted}, not a {found}", path)
            elif not value[key.type]:
                raise WrongValue(f"{named} cannot be empty", path)
            elif value_size(value) > (most := _bytes_max(key)):
                raise WrongValue(f"{named} takes at most {most:,} bytes", path)
        if (size := item_size(item)) > ITEM_SIZE_BYTES_MAX:
            raise WrongValue(f"An item takes at most 400 KB, and this has {size:,} bytes")


async def schema_of(api: Api, table: str) -> Schema:
    return Schema.of((await api("DescribeTable", TableName=table))["Table"])


def texts_of(keys: Sequence[Key], item: Item) -> list[str]:
    """A key without its names and types, for a URL."""
    return [item[key.name][key.type] for key in keys]


def key_from(keys: Sequence[Key], texts: object) -> Item:
    """Raises WrongValue."""
    if not isinstance(texts, list) or len(texts) != len(keys):
        raise WrongValue(f"A key here consists of {' and '.join(key.name for key in keys)}")
    return {k.name: {k.type: scalar(k.type, text)} for k, text in zip(keys, texts, strict=True)}


def _bytes_max(key: Key) -> int:
    return RANGE_KEY_BYTES_MAX if key.is_sort_key else HASH_KEY_BYTES_MAX
