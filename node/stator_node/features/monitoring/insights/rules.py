"""Serves CloudWatch's operations on insight rules. Runs in the control role.

    insight-rule/NAME   a record of `storage/records.py`: {"definition": text, "state": text}

Managed rules are not stored: they follow from the tables. A custom rule counts nothing itself.
It reads what insights have counted, also before the rule was put.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from typing import Final

import orjson

from stator_core.engine.scheduling import WorkClass
from stator_core.features.monitoring.insights import rule_requests, rules
from stator_core.features.monitoring.insights.report import Asked, Report
from stator_core.features.monitoring.insights.rule_requests import DISABLED, ENABLED
from stator_core.features.monitoring.insights.rules import Rule
from stator_core.json_types import Members
from stator_core.services import MONITORING
from stator_node.engine.storage.records import Record, Records
from stator_node.features.monitoring.insights.hot_keys import HotKeys
from stator_node.interfaces import ApiOperation, Caller
from stator_node.pending import Pending, Tasks
from stator_node.scheduler import running_scheduler

RULES: Final = "insight-rule"  # the kind of their records


class InsightRules:
    def __init__(self, records: Records, hot: HotKeys) -> None:
        self._records = records
        self._hot = hot
        self._tasks = Tasks()

    def operations(self) -> dict[str, ApiOperation]:
        operations: dict[str, ApiOperation] = {
            "PutInsightRule": self._put,
            "DescribeInsightRules": self._describe,
            "GetInsightRuleReport": self._start_report,
            "DeleteInsightRules": partial(self._change, lambda _: None),
            "EnableInsightRules": partial(self._change, lambda it: it | {"state": ENABLED}),
            "DisableInsightRules": partial(self._change, lambda it: it | {"state": DISABLED}),
        }
        return {f"{MONITORING}:{name}": operation for name, operation in operations.items()}

    def archived(self) -> dict[str, Record]:
        return dict(self._records)

    def restore(self, archived: Mapping[str, Record]) -> None:
        self._records.save({name: it for name, it in archived.items() if name not in self._records})

    def _put(self, body: Members, _: Caller) -> bytes:
        name, definition, state = rule_requests.parse_put(body, self._records)
        self._records.save({name: {"definition": definition, "state": state}})
        return b"{}"

    def _change(self, change: Callable[[Record], Record | None], body: Members, _: Caller) -> bytes:
        names, own = rule_requests.parse_names(body), self._records
        failures = [rule_requests.failure(name) for name in names if name not in own]
        own.save({name: change(own[name]) for name in names if name in own})
        return orjson.dumps({"Failures": failures})

    def _describe(self, body: Members, _: Caller) -> bytes:
        subjects = {name: it for it in self._hot.subjects() for name in rules.names_of(it)}
        names, token = rule_requests.page(body, [*subjects, *self._records])
        shown = []
        for name in names:
            rule, state = self._own(name) or (rules.managed(subjects[name])[name], ENABLED)
            shown.append(rule.description(name, state))
        return orjson.dumps({"InsightRules": shown, **({"NextToken": token} if token else {})})

    def _start_report(self, body: Members, _: Caller) -> Pending[bytes]:
        return self._tasks.start(self._report(rule_requests.parse_report(body)))

    async def _report(self, asked: Asked) -> bytes:
        name, subjects = asked.rule_name, self._hot.subjects()
        if own := self._own(name):
            rule, state = own
            subjects = [each for each in subjects if state == ENABLED and rule.covers(each)]
        elif subjects := [each for each in subjects if name in rules.names_of(each)][:1]:
            rule = rules.managed(subjects[0])[name]
        else:
            raise rule_requests.no_rule(name)
        await self._hot.gather()
        report = Report(asked, rule)
        for subject in self._hot.readable(subjects):
            report.add(subject, self._hot.history)
            await running_scheduler().next_slice(WorkClass.PAGES)
        return orjson.dumps(report.answer())

    def _own(self, name: str) -> tuple[Rule, str] | None:
        record = self._records.get(name)
        return None if record is None else (rules.defined(record["definition"]), record["state"])
