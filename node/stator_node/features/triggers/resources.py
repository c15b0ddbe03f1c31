"""Finds what policies judge of a trigger, which requests name only by its UUID.

If its table is not known, neither are its policies, so only administrators are allowed.
"""

from __future__ import annotations

from collections.abc import Iterator

from stator_core.features.access.authorization import required
from stator_core.features.access.authorization.lookups import Resource
from stator_core.features.access.authorization.required import ONLY_ADMINISTRATORS, policy_in_force
from stator_core.features.triggers import mappings, members
from stator_core.features.triggers.trigger import Trigger
from stator_core.model.policies.context import FUNCTION_ARN
from stator_core.model.tables.arn import table_arn
from stator_node.features.triggers.functions import arn_of
from stator_node.features.triggers.wiring import Control
from stator_node.roles.control import ControlRole


class TriggerResources:
    def __init__(self, role: ControlRole, kept: Control) -> None:
        self._service = kept.service
        self._functions = kept.functions
        self._own = role.caller  # has the server's Region and account
        role.finders |= {
            required.MAPPING: self._mapping,
            required.TRIGGER_TABLE: self._table,
            required.TRIGGER_STREAM: self._stream,
            required.TRIGGER_ITEMS: self._items,
            required.DESTINATION: self._destination,
            required.FUNCTION_TARGET: self._function_target,
        }

    def _mapping(self, name: str) -> Iterator[Resource]:
        """Yield a mapping with its function, and again with one that follows `UUID/` in `name`."""
        uuid, _, other = name.partition("/")
        for it in filter(mappings.is_mapping, self._named(uuid)):
            arn, tags = mappings.arn_of(it), tuple(it.tags.items())
            for function in dict.fromkeys((it.function, other or it.function)):
                yield Resource(
                    arn, tags, keys=((FUNCTION_ARN, members.function_arn(arn, function)),)
                )

    def _table(self, uuid: str) -> Iterator[Resource]:
        for it in self._named(uuid):
            if (table := self._service.last_table_of(it)) is not None:
                yield Resource(
                    table.arn, table.tags, policy_in_force(table, None), owner=table.owner
                )
            else:
                yield Resource(self._table_arn(it), policy=ONLY_ADMINISTRATORS)

    def _table_arn(self, trigger: Trigger) -> str:
        if mappings.is_mapping(trigger):
            return mappings.source_arn(trigger).partition("/stream/")[0]
        return table_arn(self._own.region, self._own.account, trigger.table_name)

    def _stream(self, uuid: str) -> Iterator[Resource]:
        for it in filter(mappings.is_mapping, self._named(uuid)):
            table = self._service.last_table_of(it)
            label = mappings.source_of(it.shown).stream_label
            policy = ONLY_ADMINISTRATORS if table is None else policy_in_force(table, label)
            owner = None if table is None else table.owner
            yield Resource(mappings.source_arn(it), (), policy, owner=owner)

    def _items(self, uuid: str) -> Iterator[Resource]:
        """Yield a trigger's table, if the trigger gets more than a stream shows."""
        for it in self._named(uuid):
            if it.feed.has_items or not mappings.is_mapping(it):
                yield from self._table(uuid)

    def _destination(self, arn: str) -> list[Resource]:
        return [Resource(arn)] if self._functions.bound_to(arn) else []

    def _function_target(self, name: str) -> Iterator[Resource]:
        uuid, _, other = name.partition("/")
        for function in [other] if other else [it.function for it in self._named(uuid)]:
            if (target := self._functions.get(function)) and (arn := arn_of(target)):
                yield Resource(arn)

    def _named(self, uuid: str) -> list[Trigger]:
        return [self._service.triggers[uuid]] if uuid in self._service.triggers else []
