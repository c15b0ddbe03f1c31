"""Attempts of calls with an invocation id, sent to the router of one process or of a cluster."""

from __future__ import annotations

import copy
from dataclasses import replace

import orjson

from stator_node.pending import answer_to
from support.capacity.metered import TABLE, key, provisioned
from support.engine import two_tables
from support.small_cluster import CALLER

EXISTS = {"ConditionExpression": "attribute_exists(pk)"}


async def create(served, write_units=100):
    await served.create(provisioned(100, write_units))


async def attempt(served, operation, body, call="x", **of_caller):
    caller = replace(CALLER, invocation=call, **of_caller)
    answer = served.router.execute(operation, copy.deepcopy(body), caller)
    return orjson.loads(await answer_to(answer))


def adding(name="a", **members):
    return two_tables.add(TABLE, name, **members)["Update"]


def numbered(name, number):
    return key(name) | {"n": {"N": str(number)}}


async def number_of(served, name="a"):
    found = await served.get(name, ConsistentRead=True)
    return int(found["Item"]["n"]["N"]) if found else None
