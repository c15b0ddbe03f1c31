"""The clients' requests. Each kind is a method of `Request`, and notes what it did and saw.

A few hot keys meet conditions and transactions, and get a history. Cold keys are written seldom,
so that a write which some copy has missed is not hidden by the next one.
"""

import asyncio
import contextlib
import re
import uuid
from dataclasses import replace
from functools import partial
from math import inf

from simulation.histories.serializability import Step, Transaction
from simulation.machines.clocks import EPOCH_SECONDS
from simulation.product import items
from simulation.product.client import RESENT, Failed, NotDone, Refused, Unknown
from simulation.product.deployment import CACHE_PORT, HTTP_PORT
from simulation.product.items import HOT, TWINS
from simulation.product.judge.entries import fed_until, keys_of, saw_entries
from simulation.product.ledger import Sighting, Write
from simulation.promise import PromiseBroken
from support.vectors import search

WRITES = ("put", "delete", "update", "statement", "batch_write", "transact_write")
WRITES += ("transact_statements",)
READS = ("get", "eventual_get", "batch_get", "transact_get", "query")
READS += ("batch_statements", "query_local_index", "query_global_index", "search_vectors")
CACHE_SECONDS, EVENTUAL_SECONDS = 2.0, 5.0  # how old such a read may be
PAUSE_SECONDS = 0.35
ATTEMPTS = 3
OF_WRITES = ("PutItem", "UpdateItem", "DeleteItem", "BatchWriteItem", "TransactWriteItems")
OF_WRITES += ("ExecuteStatement", "ExecuteTransaction")
# Of the calls with an id, so many have a first attempt that comes only after their outcome.
LATE_SHARE, LATE_SECONDS_MAX = 0.3, 4.0
FINAL = re.compile("ConditionalCheckFailed|TransactionCanceled")  # even after an unknown outcome
CONTENDED_KEYS = 2  # of the cold ones, on which Regions conflict


def kinds_of(run):
    return ["put", *(each for each in WRITES + READS if each in run.plan.features)]


async def keep_asking(run, chance):
    kinds = kinds_of(run)
    while run.has_clients:
        await asyncio.sleep(chance.expovariate(1 / PAUSE_SECONDS))
        if copies := run.copies():
            await Request(run, chance.choice(copies), chance).attempt(chance.choice(kinds))


class Request:
    def __init__(self, run, copy, chance, payload=None, port=None, gateway=None):
        self._run, self._copy, self._chance, self._payload = run, copy, chance, payload
        self._table = table = copy.table
        self._region = table.home if table.is_strong else copy.region
        self._is_home = self._region is table.home
        self._value = f"w{next(run.numbers)}"
        self._began, self._invoked = run.now, run.world.stamp()
        self._steps, self._writes = [], []
        self._second = copy  # the other table of a transaction
        is_cached = "cache" in run.plan.features and chance.random() < 0.6
        self._port = port or (CACHE_PORT if is_cached else HTTP_PORT)
        self._gateway = gateway

    async def attempt(self, kind, *arguments):
        """Send the request and note its outcome. Returns its failure, or None."""
        try:
            await getattr(self, kind)(*arguments)
        except Failed as error:
            self._failed(error)
            return error
        except asyncio.CancelledError:
            self._note_history(None)
            raise
        for _, write in self._writes:
            write.ended = self._run.now
        self._note_history(self._run.world.stamp())
        self._run.counts[f"request {kind}"] += 1
        return None

    def _failed(self, error):
        if isinstance(error, Unknown):
            self._note_history(None)
            return
        for of_key, write in self._writes:
            of_key.remove(write)
        are_served = self._copy.serves and self._second.serves
        is_expected = "ConditionalCheckFailed" in str(error) or not are_served
        if isinstance(error, Refused) and not is_expected:
            raise PromiseBroken(f"a valid request is refused: {self._copy}: {error}")

    def may_reach(self, later):
        """Note that it may take effect, at any time, in a later table of a name that it uses."""
        run, steps = self._run, self._steps
        for table in (each for each in self._tables() if each in later.former):
            keys = {run.history_key(table, it): run.history_key(later, it) for it in HOT + TWINS}
            steps = [each._replace(key=keys.get(each.key, each.key)) for each in steps]
            own = [write for _, write in self._writes]
            for key, of_key in table.writes.items():
                for write in (each for each in of_key if each in own):
                    late = replace(write, region=later.home, ended=inf)
                    later.writes[key].append(late)
                    self._writes.append((later.writes[key], late))
        if writing := tuple(each for each in steps if each.verb != "is"):
            name = f"{self._value} in {run.history_key(later, '')}"
            run.histories[later.home].append(Transaction(name, writing, self._invoked, None))

    def _tables(self):
        return dict.fromkeys((self._table, self._second.table))

    async def _once(self, operation, body, **options):
        """An answer that comes after a name was taken again may be of either table."""
        tables, client = self._tables(), self._run.client
        if any(each.successor for each in tables):
            raise NotDone("the name is another table's")
        for each in tables:
            each.unsettled.append(self)
        try:
            answer = await client.once(
                self._copy.region, operation, body, gateway=self._gateway, **options
            )
        except Refused, NotDone:
            self._settle()
            raise
        self._settle()
        if any(each.successor for each in tables):
            self._run.counts["answer for either table of a name"] += 1
            raise Unknown("either table of its name may have answered")
        return answer

    def _settle(self):
        for each in self._tables():
            each.unsettled.remove(self)

    def _note_history(self, returned):
        if self._steps:
            deed = Transaction(self._value, tuple(self._steps), self._invoked, returned)
            self._run.histories[self._region].append(deed)

    async def _send(self, operation, *, is_idempotent=False, **body):
        """Repeat it after an unknown outcome, where that promises a single effect."""
        if self._copy.is_lost:
            raise NotDone("the table has a new history, which would lack this request")
        options, unknown = {"port": self._port}, None
        for _, write in self._writes:
            write.has_lock = "Transact" in operation and self._region.size > 1
        if "consumed capacity" in self._run.plan.features:
            body["ReturnConsumedCapacity"] = "INDEXES"
        has_id = operation in OF_WRITES and "deduplication" in self._run.plan.features
        if has_id:
            unique = self._chance.getrandbits(128) ^ self._invoked  # Two steps may share a seed.
            options["invocation"] = str(uuid.UUID(int=unique))
        once = partial(self._once, operation, body)
        is_late = has_id and not self._table.is_strong and self._chance.random() < LATE_SHARE
        if is_late:
            unknown = Unknown("its gateway is frozen")
        try:
            for _ in range(ATTEMPTS if is_idempotent or has_id else 1):
                resent = {"invocation": options["invocation"] + RESENT} if has_id else {}
                try:
                    return await once(**(options if unknown is None else options | resent))
                except Unknown as error:
                    unknown = error
                except Failed as error:
                    if unknown is None or (has_id and FINAL.match(str(error))):
                        raise
                await asyncio.sleep(self._chance.random())
                if not self._copy.serves:
                    break
            raise unknown
        finally:
            if is_late and self._run.has_clients:
                self._run.start(self._thaw(partial(once, **options)))

    async def _thaw(self, send):
        """Send a first attempt whose client has stopped waiting for it."""
        await asyncio.sleep(self._chance.uniform(0, LATE_SECONDS_MAX))
        if all(copy.serves and not copy.is_lost for copy in (self._copy, self._second)):
            with contextlib.suppress(Failed):
                await send()

    # The parts of requests.

    def _some_key(self):
        cold, contended = self._table.cold, self._table.cold[:CONTENDED_KEYS]
        return self._chance.choice(
            self._chance.choice((cold, contended, *[HOT] * 2 * self._is_home))
        )

    def _address(self, key, table=None):
        table = table or self._table
        return {"TableName": table.name, "Key": table.schema.key(key)}

    def _step(self, verb, table, key, value="", count=0):
        if self._is_home and key in HOT + TWINS:
            self._steps.append(Step(verb, self._run.history_key(table, key), value, count))

    def _write(self, table, key, value, body="", expires_at=None):
        write = Write(value, self._region, self._began, expires_at=expires_at, body=body)
        table.writes[key].append(write)
        self._writes.append((table.writes[key], write))
        return write

    def _put(self, key, table=None):
        table, chance, features = table or self._table, self._chance, self._run.plan.features
        expires_at = None
        if key not in HOT + TWINS and "expiring items" in features and chance.random() < 0.3:
            expires_at = int(self._began) + chance.choice((-100, 2, 8))
        payload = self._payload or chance.choice(items.EDGES if "edges" in features else ["plain"])
        epoch = None if expires_at is None else int(EPOCH_SECONDS) + expires_at
        recipe = chance.choice((key, key, self._value))  # Most writes keep their index keys.
        item = table.schema.item(key, self._value, items.body_of(recipe, payload, epoch))
        self._write(table, key, self._value, item["body"]["S"], expires_at)
        self._step("put", table, key, self._value)
        return {"TableName": table.name, "Item": item}

    def _delete(self, key, table=None):
        self._write(table or self._table, key, "")
        self._step("put", table or self._table, key)
        return self._address(key, table)

    def _expect(self, key, table):
        """Note a condition on the last acknowledged value, and return that value."""
        known = [each.value for each in table.writes[key] if each.ended < inf and each.value]
        expected = known[-1] if known else "nothing"
        self._step("has", table, key, expected)
        return expected

    def _check(self, key, table):
        return self._address(key, table) | {
            "ConditionExpression": "#value = :old",
            "ExpressionAttributeNames": {"#value": "value"},
            "ExpressionAttributeValues": {":old": {"S": self._expect(key, table)}},
        }

    def _change(self, key, table):
        """Note a compare-and-set that keeps the body, and return the values that it names."""
        expected = self._expect(key, table)
        body = next((each.body for each in table.writes[key] if each.value == expected), "")
        self._write(table, key, self._value, body)
        self._step("add", table, key, self._value, 1)
        return {":new": {"S": self._value}, ":one": {"N": "1"}, ":old": {"S": expected}}

    def _update(self, key, table=None):
        return self._address(key, table) | {
            "UpdateExpression": "SET #value = :new ADD #count :one",
            "ConditionExpression": "#value = :old",
            "ExpressionAttributeNames": {"#value": "value", "#count": "count"},
            "ExpressionAttributeValues": self._change(key, table or self._table),
        }

    def _update_statement(self, name):
        key, values = self._table.schema.key(name), self._change(name, self._table)
        text = f'UPDATE "{self._table.name}" SET "value" = ? SET "count" = "count" + ? '
        parameters = [*values.values(), *key.values()]
        return {"Statement": text + _where("value", *key), "Parameters": parameters}

    def _select_statement(self, name):
        key = self._table.schema.key(name)
        text = f'SELECT * FROM "{self._table.name}" {_where(*key)}'
        return {"Statement": text, "Parameters": [*key.values()], "ConsistentRead": True}

    async def _query(self, name, wanted, order, **body):
        """Return the items of one partition key, and whether they came in one page.

        `order` names the sort key, if there is one.
        """
        is_forward, found = self._chance.random() < 0.5, []
        if self._chance.random() < 0.4:
            body["Limit"] = len(self._table.keys) // self._chance.choice((2, 5, 12))
        body |= {
            "TableName": self._table.name,
            "KeyConditionExpression": "#key = :key",
            "ExpressionAttributeNames": {"#key": name},
            "ExpressionAttributeValues": {":key": wanted},
            "ScanIndexForward": is_forward,
        }
        while True:
            page = await self._send("Query", **body)
            found += page["Items"]
            _check_order(self._copy, found, order, is_forward=is_forward)
            if "LastEvaluatedKey" not in page:
                return found, "ExclusiveStartKey" not in body
            if not self._copy.serves:
                raise NotDone("the table's name may be another's by the next page")
            body["ExclusiveStartKey"] = page["LastEvaluatedKey"]

    async def _read_index(self, reading):
        """Return None if the index is not filled yet, or was deleted."""
        try:
            return await reading
        except Refused as error:
            if re.search("backfilling|does not have the specified index", str(error)):
                return None
            raise

    def _saw(self, what, key, item, age=0.0):
        name, value, count = self._table.schema.read(item) if item else (key, "", 0)
        assert name == key, f"{what} of {key} has answered with {name}"
        seen = Sighting(what, self._copy, {key: value}, self._began - age, self._run.now)
        self._table.sightings.append(seen)
        return value, count

    def _saw_among(self, what, keys, found):
        by_name = {each["name"]["S"]: each for each in found}
        if len(by_name.keys() & keys) < len(found):
            raise PromiseBroken(f"{what} has an item twice, or one too many: {found!s:.600}")
        for key in keys:
            self._saw(what, key, by_name.get(key))

    # The kinds.

    async def put(self, key=None):
        if not key and "deduplication" in self._run.plan.features and self._chance.random() < 0.4:
            await self._create(self._chance.choice(self._table.cold))
        else:
            await self._send("PutItem", **self._put(key or self._some_key()))

    async def _create(self, key):
        """Delete an item that is in the way, so that a late attempt finds its condition true."""
        absent = {"ConditionExpression": "attribute_not_exists(#value)"}
        absent["ExpressionAttributeNames"] = {"#value": "value"}
        try:
            await self._send("PutItem", **self._put(key), **absent)
        except Refused:
            if self._copy.serves:
                await Request(self._run, self._copy, self._chance).attempt("delete", key)
            raise

    async def delete(self, key=None):
        key = key or self._some_key()
        answer = await self._send("DeleteItem", **self._delete(key), ReturnValues="ALL_OLD")
        self._writes[0][1].found_an_item = "Attributes" in answer
        self._step("is", self._table, key, *self._saw("a delete", key, answer.get("Attributes")))
        self._steps.reverse()

    async def update(self, key=None):
        if self._is_home:
            await self._send("UpdateItem", **self._update(key or self._chance.choice(HOT)))

    async def statement(self):
        if self._is_home:
            await self._send("ExecuteStatement", **self._update_statement(self._chance.choice(HOT)))

    async def transact_statements(self):
        if self._is_home and not self._table.is_strong:
            statements = [*map(self._update_statement, self._chance.sample(HOT, 2))]
            body = {"TransactStatements": statements, "ClientRequestToken": self._value}
            await self._send("ExecuteTransaction", is_idempotent=True, **body)

    async def batch_write(self, keys=None):
        requests = [
            {"PutRequest": {"Item": self._put(key)["Item"]}}
            if keys or self._chance.random() < 0.7
            else {"DeleteRequest": {"Key": self._delete(key)["Key"]}}
            for key in keys or self._chance.sample(self._table.cold, 4)
        ]
        answer = await self._send("BatchWriteItem", RequestItems={self._table.name: requests})
        if left := answer["UnprocessedItems"].get(self._table.name):
            self._acknowledge_all_but(requests, left)
            raise NotDone("a part of the batch is unprocessed")

    def _acknowledge_all_but(self, requests, left):
        def key_of(request):
            item = request.get("PutRequest", {}).get("Item") or request["DeleteRequest"]["Key"]
            return [item[name] for name in self._table.schema.key_types]

        unprocessed = list(map(key_of, left))
        for request, (_, write) in zip(requests, self._writes, strict=True):
            if key_of(request) not in unprocessed:
                write.ended = self._run.now
        self._writes = [(of_key, write) for of_key, write in self._writes if write.ended == inf]

    async def transact_write(self, keys=None):
        if self._table.is_strong:
            return
        chance = self._chance
        if not (keys or (self._is_home and chance.random() < 0.8)):
            keys = chance.sample(self._table.cold[: 2 * CONTENDED_KEYS], 3)
        beside = self._run.copies(lambda it: it.region is it.table.home is self._region)
        self._second = chance.choice(
            [it for it in beside if not it.table.is_strong] or [self._copy]
        )
        actions = [{"Put": self._put(key)} for key in keys or chance.choice((TWINS, ()))]
        makers = [("Put", self._put), ("Update", self._update), ("Delete", self._delete)]
        makers.append(("ConditionCheck", self._check))
        for key in () if keys else chance.sample(HOT, 2):
            verb, make = chance.choices(makers, (4, 2, 1, 1))[0]
            actions.append({verb: make(key, chance.choice((self._copy, self._second)).table)})
        body = {"TransactItems": actions, "ClientRequestToken": self._value}
        await self._send("TransactWriteItems", is_idempotent=True, **body)

    async def transact_in_two_tables(self, second):
        self._second, tables = second, (self._table, second.table)
        actions = [{"Put": self._put(self._chance.choice(it.cold), it)} for it in tables]
        body = {"TransactItems": actions, "ClientRequestToken": self._value}
        await self._send("TransactWriteItems", is_idempotent=True, **body)

    async def get(self, key=None):
        key = key or self._some_key()
        answer = await self._send("GetItem", **self._address(key), ConsistentRead=True)
        self._step("is", self._table, key, *self._saw("a strong read", key, answer.get("Item")))

    async def eventual_get(self):
        key = self._some_key()
        answer = await self._send("GetItem", **self._address(key))
        if self._port == CACHE_PORT and not self._table.is_strong:
            self._saw("the cache", key, answer.get("Item"), CACHE_SECONDS)
        else:
            is_calm = self._run.is_calm_since(self._began - 2 * EVENTUAL_SECONDS)
            age = EVENTUAL_SECONDS if is_calm and not self._table.is_strong else inf
            self._saw("an eventual read", key, answer.get("Item"), age)

    async def batch_get(self):
        table, keys = self._table, self._chance.sample(self._table.keys, 6)
        asked = {"Keys": [*map(table.schema.key, keys)], "ConsistentRead": True}
        answer = await self._send("BatchGetItem", RequestItems={table.name: asked})
        left = answer["UnprocessedKeys"].get(table.name, {}).get("Keys", ())
        answered = [key for key in keys if table.schema.key(key) not in left]
        self._saw_among("a batch", answered, answer["Responses"].get(table.name, ()))

    async def transact_get(self):
        if not self._table.is_strong:
            gets = [{"Get": self._address(key)} for key in HOT + TWINS]
            answer = await self._send("TransactGetItems", TransactItems=gets)
            for key, each in zip(HOT + TWINS, answer["Responses"], strict=True):
                self._step(
                    "is", self._table, key, *self._saw("a transaction", key, each.get("Item"))
                )

    async def query(self):
        schema = self._table.schema
        wanted = schema.key(self._some_key())["pk"]
        found, _ = await self._query("pk", wanted, list(schema.key_types)[1:], ConsistentRead=True)
        keys = [key for key in self._table.keys if schema.key(key)["pk"] == wanted]
        self._saw_among("a query", keys, found)

    async def batch_statements(self):
        keys = self._chance.sample(self._table.keys, 4)
        statements = [*map(self._select_statement, keys)]
        answer = await self._send("BatchExecuteStatement", Statements=statements)
        for key, each in zip(keys, answer["Responses"], strict=True):
            if "Error" not in each:
                self._saw("a statement", key, each.get("Item"))

    async def query_local_index(self):
        for index in self._copy.described.get("LocalSecondaryIndexes", ()):
            wanted = self._table.schema.key(self._some_key())["pk"]
            body = {"IndexName": index["IndexName"], "Select": "ALL_ATTRIBUTES"}
            found, is_whole = await self._query("pk", wanted, ["rank"], ConsistentRead=True, **body)
            # A long page that fetches from the table may lack an item that moves meanwhile.
            is_long = len(found) >= self._run.plan.limits.get("step_entries", inf)
            is_whole &= not is_long or index["Projection"]["ProjectionType"] == "ALL"
            saw_entries(self._copy, index, found, self._began, wanted, is_one_moment=is_whole)
            for each in found:
                self._saw("a local index", each["name"]["S"], each)

    async def query_global_index(self):
        if not (indexes := self._copy.described.get("GlobalSecondaryIndexes")):
            return
        index = self._chance.choice(indexes)
        name, *order = keys_of(index)
        wanted = items.SOME_INDEX_KEYS[name]
        reading = self._query(name, wanted, order, IndexName=index["IndexName"])
        if (answer := await self._read_index(reading)) and self._copy.serves:
            since = fed_until(self._run, self._began - CACHE_SECONDS * (self._port == CACHE_PORT))
            saw_entries(self._copy, index, answer[0], since, wanted)

    async def search_vectors(self):
        """This loads the vectors, which must then follow every write until the judge searches."""
        if self._copy.described.get("VectorIndexes"):
            body = search(0, 0, 0, top_k=3)
            await self._read_index(self._send("SearchVectors", TableName=self._table.name, **body))


def _where(*names):
    return "WHERE " + " AND ".join(f'"{each}" = ?' for each in names)


def _check_order(copy, found, order, *, is_forward):
    keys = [each[name].get("S") or int(each[name]["N"]) for each in found for name in order]
    if keys != sorted(keys, reverse=not is_forward):
        raise PromiseBroken(f"a Query is out of order: {copy}: {keys!s:.600}")


async def insist(run, copy, chance, kind, *arguments):
    """Send such requests until one succeeds, or the table is gone."""
    while copy.serves and (error := await Request(run, copy, chance).attempt(kind, *arguments)):
        await run.client.wait(f"{kind} on {copy}: {error}")
