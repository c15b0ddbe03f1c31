"""What a bulk put makes of each record, and how fast."""

import gzip

import pytest
import zstandard

from stator_core.features.backups.bulk_put import writes
from stator_node.features.backups.jobs import tasks
from support.bulk_putting import (
    IS_NEW,
    SLOW,
    SOURCE,
    TABLE,
    boat,
    boats,
    counts,
    lines,
    with_boats,
)
from support.vectors import vector, vector_index

REMAINDER = "Remainder of the file will not be processed"


@pytest.mark.parametrize(
    "compression, pack", [("GZIP", gzip.compress), ("ZSTD", zstandard.compress)]
)
def test_packed_objects_may_have_several_members(compression, pack):
    @with_boats
    async def _(bulk):
        done = await bulk.put(
            pack(boats([1])) + pack(boats([2])), {"InputCompressionType": compression}
        )
        assert counts(done) == ("COMPLETED", 2, 0) and len(await bulk.items()) == 2


def test_a_failed_condition_is_no_error_and_has_a_row_but_no_stream_record():
    @with_boats
    async def _(bulk):
        old = boat("old", colour="red")
        await bulk.call("PutItem", TableName="boats", Item=old)
        is_red = {
            "ConditionExpression": "#c = :c",
            "ExpressionAttributeNames": {"#c": "colour"},
            "ExpressionAttributeValues": {":c": {"S": "red"}},
        }
        unused = {name: it for name, it in is_red.items() if name != "ConditionExpression"}
        records = [
            {"Item": boat("old"), **IS_NEW},
            {"Item": boat("absent"), **is_red},
            {"Item": boat("new", port="Kiel"), **IS_NEW},
            {"Item": boat("plain"), **unused},
        ]
        assert counts(await bulk.put(lines(*records))) == ("COMPLETED", 4, 0)

        failed = {"errorMessages": ["The conditional request failed"]}
        place = lambda index: {"itemLocation": {"inputSourceArn": SOURCE, "itemIndex": index}}
        assert bulk.rows("condition-check-failures") == [
            place(0) | failed | {"newImage": {"Item": boat("old")}, "oldImage": {"Item": old}},
            place(1) | failed | {"newImage": {"Item": boat("absent")}},
        ]
        ending = "-0/output/condition-check-failures/output-00000.json.gz"
        assert [name.endswith(ending) for name in bulk.outputs()] == [True, False]
        assert await bulk.items(IndexName="by-port") == [boat("new", port="Kiel")]
        assert sorted(await bulk.streamed()) == ["new", "old", "plain"]

        await bulk.put(lines(records[0], {"Item": {}}), (), {"OutputType": ["ERROR"]})
        assert (len(bulk.rows()), bulk.rows("condition-check-failures")) == (1, [])
        done = await bulk.put({}, (), {"OutputType": ["CONDITION_CHECK_FAILURE"]})
        assert (bulk.rows(), len(bulk.rows("condition-check-failures"))) == ([], 1)
        assert counts(done) == ("COMPLETED_WITH_ERRORS", 2, 1)


def nested(levels):
    return {"S": "x"} if not levels else {"L": [nested(levels - 1)]}


def test_an_invalid_record_is_told_with_its_index_and_the_next_is_read():
    wrong = [  # a record, PutItem's text, and whether its row shows the item
        ({"Item": {"a": {"S": "b"}}}, "Missing the key pk in the item", True),
        ({"Item": {"pk": {"N": "1"}}}, "Type mismatch for key pk", False),
        ({"Item": boat("")}, "cannot contain an empty string value", False),
        ({"Item": boat(1, a="x" * 410_000)}, "Item size has exceeded", False),
        ({"Item": boat(1) | {"a": nested(33)}}, "Nesting Levels have exceeded", True),
        ({"Item": boat(1) | {"a": nested(200)}}, "Nesting Levels have exceeded", False),
        ({"Item": boat(1) | {"a": {"SS": []}}}, "may not be empty", False),
        ({"Item": boat(1) | {"a": {"N": "1e999"}}}, "Number overflow", False),
        ({"Item": boat(1) | {"port": {"N": "1"}}}, "Type mismatch for Index Key port", True),
        ({"Item": boat(1, port="")}, "secondary index key is not supported", True),
        ({"Item": boat(1), "ConditionExpression": "a ="}, "Syntax error", False),
        ({"Item": boat(1), "ConditionExpression": ""}, "can not be empty", False),
        ({"Item": boat(1), "ConditionExpression": "a = :a"}, "is not defined", False),
        ({"Item": boat(1), **IS_NEW, "ExpressionAttributeNames": {"#a": "a"}}, "unused", False),
    ]

    @with_boats
    async def _(bulk):
        done = await bulk.put(lines(*(each[0] for each in wrong), {"Item": boat("good")}))

        assert counts(done) == ("COMPLETED_WITH_ERRORS", len(wrong) + 1, len(wrong))
        assert done["BulkOperationUsage"][0]["BulkPutBytes"] == 1024
        assert await bulk.items() == [boat("good")]
        for index, (row, (record, said, is_shown)) in enumerate(
            zip(bulk.rows(), wrong, strict=True)
        ):
            assert row["itemLocation"] == {"inputSourceArn": SOURCE, "itemIndex": index}
            assert said in row["errorMessages"][0]
            assert row.get("newImage") == ({"Item": record["Item"]} if is_shown else None), said


STOPS = [
    ('{"Item": {"pk": {"S": x}}}', "Unexpected token"),
    ('{"Item": {"pk": {"S": "x"}}', "Unexpected token"),
    ('[{"Item": {"pk": {"S": "x"}}}]', "Unexpected token"),
    ('{"Item": {"pk": {"S": "x"}}, "Expected": {}}', "Unexpected top-level field"),
    ("{}", "Expected 'Item' top level container"),
    ('{"Item": {"pk": {"S": "x"}}, "Item": {"pk": {"S": "y"}}}', "Expected character"),
    ('{"Item": null}', "Expected character"),
    ('{"Item": []}', "Expected character"),
    ('{"Item": {"pk": {"S": "x"}, "a": {"L": [{"N": "one"}]}}}', "Expected a valid numeric"),
    ('{"Item": {"pk": {"S": "x", "X": "1"}}}', "Expected DynamoDB type to be one of"),
    ('{"Item": {"pk": {"S": "x"}, "a": {"BS": ["!"]}}}', "Expected a binary value in base64"),
    ('{"Item": {"pk": {"S": "x"}}, "ConditionExpression": 1}', "Expected a quoted char sequence"),
]


def test_what_hides_the_next_record_stops_its_object_and_no_other():
    @with_boats
    async def _(bulk):
        texts = [f"{text}\n".encode() + boats(["unread"]) for text, _ in STOPS]
        texts.append(b'{"Item": {"pk": {"S": "x')
        files = {f"in/{n:02}": boats([n]) + text for n, text in enumerate(texts)}
        done = await bulk.put(files)

        assert counts(done) == ("COMPLETED_WITH_ERRORS", 2 * len(files), len(files))
        assert len(await bulk.items()) == len(files)
        assert bulk.manifest() == dict.fromkeys(files, ("PARTIALLY_PROCESSED", [[0, 0]]))
        expected = [*(said for _, said in STOPS), "Unexpected end of item"]
        for name, row, said in zip(files, bulk.rows(), expected, strict=True):
            (message,) = row.pop("errorMessages")
            assert said in message and message.endswith(REMAINDER)
            assert row == {"itemLocation": {"inputSourceArn": f"arn:aws:s3:::files/{name}"}}


def test_ion_has_conditions_too_and_its_rows_are_json():
    @with_boats
    async def _(bulk):
        text = """$ion_1_0 {Item:{pk:"a",n:1.}}
            {Item:{pk:"a",n:2.}, ConditionExpression:"#n = :n", ExpressionAttributeNames:{'#n':"n"},
             ExpressionAttributeValues:{':n':5.}} {Item:{pk:"b",n:1}} {Item:{pk:"c"}}"""
        done = await bulk.put(text.encode(), {"InputFormat": "ION"})

        assert counts(done) == ("COMPLETED_WITH_ERRORS", 3, 1)
        assert await bulk.items() == [boat("a") | {"n": {"N": "1"}}]
        (row,) = bulk.rows("condition-check-failures")
        assert row["newImage"] == {"Item": boat("a") | {"n": {"N": "2"}}}
        assert bulk.rows()[0]["errorMessages"][0].endswith(REMAINDER)


def test_usage_is_in_bytes_of_at_least_a_kilobyte_for_each_write():
    @with_boats
    async def _(bulk):
        keys = [*TABLE["KeySchema"], {"AttributeName": "sk", "KeyType": "RANGE"}]
        local = {
            "IndexName": "local",
            "KeySchema": [keys[0], {"AttributeName": "port", "KeyType": "RANGE"}],
            "Projection": {"ProjectionType": "KEYS_ONLY"},
        }
        names = [{"AttributeName": n, "AttributeType": "S"} for n in ("pk", "sk", "port")]
        await bulk.create(
            TableName="both",
            KeySchema=keys,
            AttributeDefinitions=names,
            LocalSecondaryIndexes=[local],
        )
        large = lambda port: boat("a", sk="b", port=port, t="x" * 1485)  # 1,500 bytes

        async def used(item, **beside):
            done = await bulk.put(lines({"Item": item, **beside}), TableName="both")
            (usage,) = done["BulkOperationUsage"]
            parts = [
                usage["Table"],
                *usage.get("GlobalSecondaryIndexes", {}).values(),
                *usage.get("LocalSecondaryIndexes", {}).values(),
            ]
            assert usage["BulkPutBytes"] == sum(each["BulkPutBytes"] for each in parts)
            return [each["BulkPutBytes"] for each in parts]

        assert await used(large("Kiel"), ConditionExpression="attribute_exists(pk)") == [1024]
        assert await used(large("Kiel")) == [1500, 1500, 1024]
        assert await used(large("Oslo")) == [1500, 3000, 2048]
        assert await used(large("Riga"), **IS_NEW) == [1500]


def test_vectors_are_checked_and_their_index_has_bytes_of_its_own():
    @with_boats
    async def _(bulk):
        await bulk.create(TableName="vectors", VectorIndexes=[vector_index(dimensions=300)])
        good, short = ({"Item": boat("a") | {"v": vector(*[0.123456] * n)}} for n in (300, 2))
        done = await bulk.put(lines(good, short), TableName="vectors")

        assert counts(done) == ("COMPLETED_WITH_ERRORS", 2, 1)
        assert "Invalid size for parameter v" in bulk.rows()[0]["errorMessages"][0]
        size = len("pka") + len("v") + 4 * 300
        assert done["BulkOperationUsage"] == [
            {
                "TableName": "vectors",
                "BulkPutBytes": size,
                "Table": {"BulkPutBytes": size},
                "VectorIndexes": {"near": {"BulkPutVectorBytes": size}},
            }
        ]


@pytest.mark.parametrize("tier", ["STANDARD", "ACCELERATED"])
def test_it_keeps_to_its_rate_and_takes_nothing_from_the_table(tier):
    @with_boats
    async def _(bulk):
        files = {"in/a": boats(range(700)), "in/b": boats(range(700, 1024))}
        done = await bulk.put(files, **SLOW, PerformanceTier=tier)

        assert counts(done) == ("COMPLETED", 1024, 0)
        assert 2 <= round(done["EndTime"] - done["StartTime"], 1) < 2.5
        assert bulk.process.executor.meters.consumed() == 0


def test_large_old_items_come_in_several_answers_and_files(monkeypatch):
    monkeypatch.setattr(writes, "ANSWER_BYTES_MAX", 3000)
    monkeypatch.setattr(tasks, "STEP_BYTES", 5000)

    @with_boats
    async def _(bulk):
        old = [boat(n, text="x" * 2000) for n in range(9)]
        await bulk.put(lines(*({"Item": each} for each in old)))
        assert counts(await bulk.put(boats(range(9), **IS_NEW))) == ("COMPLETED", 9, 0)

        assert [it["oldImage"]["Item"] for it in bulk.rows("condition-check-failures")] == old
        assert len(bulk.outputs()) == 3 + 1
