"""The guides' commands on queries, scans and indexes."""

from guides.commands import ONLY_THE_CHANGE, ORDER, USER_ORDERS, Command, Section, table

CHEAP_ORDER = ORDER | {
    "OrderDate": {"S": "2024-11-20"},
    "OrderID": {"S": "ORD124"},
    "OrderTotal": {"N": "80"},
    "PaymentStatus": {"S": "Paid"},
    "OrderStatus": {"S": "Pending"},
}
OLD_ORDER = ORDER | {
    "OrderDate": {"S": "2024-10-01"},
    "OrderID": {"S": "ORD100"},
    "PaymentStatus": {"S": "Pending"},
}
PAID_ORDER = ORDER | {"PaymentStatus": {"S": "Paid"}, "OrderStatus": {"S": "Pending"}}

BETWEEN_DATES = r"""aws dynamodb query \
  --table-name UserOrders \
  --key-condition-expression "UserID = :uid AND OrderDate BETWEEN :start AND :end" \
  --expression-attribute-values '{
    ":uid": {"S": "user1"}, 
    ":start": {"S": "2024-11-01"}, 
    ":end": {"S": "2024-11-10"}
  }'"""  # noqa: W291
OVER_A_HUNDRED = r"""aws dynamodb query \
  --table-name UserOrders \
  --key-condition-expression "UserID = :uid" \
  --filter-expression "OrderTotal > :amount" \
  --expression-attribute-values '{
    ":uid": {"S": "user1"}, 
    ":amount": {"N": "100"}
  }'"""  # noqa: W291

QUERY_AND_SCAN = Section(
    "query and scan",
    (
        Command(
            r"""aws dynamodb query \
  --table-name UserOrders \
  --key-condition-expression "UserID = :uid" \
  --expression-attribute-values '":{":uid": {"S": "user1"}}'""",
            {"Items": [OLD_ORDER, PAID_ORDER, CHEAP_ORDER], "Count": 3, "ScannedCount": 3},
            mended=r"""aws dynamodb query \
  --table-name UserOrders \
  --key-condition-expression "UserID = :uid" \
  --expression-attribute-values '{":uid": {"S": "user1"}}'""",
            flaw='the values begin with `":{` instead of `{`',
        ),
        Command(BETWEEN_DATES, {"Items": [PAID_ORDER], "Count": 1, "ScannedCount": 1}),
        Command(
            '--projection-expression "OrderID, OrderTotal"',
            {"Items": [{"OrderID": {"S": "ORD123"}, "OrderTotal": {"N": "200"}}], "Count": 1},
            mended=BETWEEN_DATES + ' --projection-expression "OrderID, OrderTotal"',
            flaw=ONLY_THE_CHANGE,
        ),
        Command(OVER_A_HUNDRED, {"Items": [OLD_ORDER, PAID_ORDER], "Count": 2, "ScannedCount": 3}),
        Command(
            """--filter-expression "OrderTotal > :amount AND PaymentStatus = :status"
--expression-attribute-values '{
  ":amount": {"N": "100"}, 
  ":status": {"S": "Paid"}
}'""",  # noqa: W291
            {"Items": [PAID_ORDER], "Count": 1, "ScannedCount": 3},
            mended=r"""aws dynamodb query \
  --table-name UserOrders \
  --key-condition-expression "UserID = :uid" \
  --filter-expression "OrderTotal > :amount AND PaymentStatus = :status" \
  --expression-attribute-values '{
  ":uid": {"S": "user1"},
  ":amount": {"N": "100"},
  ":status": {"S": "Paid"}
}'""",
            flaw=ONLY_THE_CHANGE,
        ),
        Command(
            r"""aws dynamodb query \
  --table-name UserOrders \
  --key-condition-expression "UserID = :uid AND OrderDate BETWEEN :start AND :end" \
  --filter-expression "OrderTotal > :amount AND PaymentStatus = :status" \
  --projection-expression "OrderID, OrderDate, OrderTotal" \
  --expression-attribute-values '{
    ":uid": {"S": "user1"}, 
    ":start": {"S": "2024-11-01"}, 
    ":end": {"S": "2024-11-30"}, 
    ":amount": {"N": "100"}, 
    ":status": {"S": "Paid"}
  }'""",  # noqa: W291
            {
                "Items": [
                    {
                        "OrderID": {"S": "ORD123"},
                        "OrderDate": {"S": "2024-11-05"},
                        "OrderTotal": {"N": "200"},
                    }
                ],
                "Count": 1,
                "ScannedCount": 2,
            },
        ),
        Command(
            r"""aws dynamodb scan \
  --table-name UserOrders \
  --filter-expression "OrderTotal > :amount" \
  --expression-attribute-values '{
    ":amount": {"N": "100"}
  }'""",
            {"Count": 2, "ScannedCount": 3},
        ),
    ),
    tables=(USER_ORDERS,),
    items={"UserOrders": (ORDER, PAID_ORDER, CHEAP_ORDER, OLD_ORDER)},
)

INDEXES = Section(
    "secondary indexes",
    (
        Command(
            r"""aws dynamodb query \
  --table-name UserOrders \
  --index-name UserPaymentStatusIndex \
  --key-condition-expression "UserID = :uid AND PaymentStatus = :status" \
  --expression-attribute-values '{
    ":uid": {"S": "user1"}, 
    ":status": {"S": "Pending"} 
  }'""",  # noqa: W291
            {"Items": [OLD_ORDER], "Count": 1},
        ),
        Command(
            r"""aws dynamodb update-table \
  --table-name UserOrders \
  --attribute-definitions \
    AttributeName=OrderStatus,AttributeType=S \
    AttributeName=OrderDate,AttributeType=S \
  --global-secondary-index-updates '[
    {
      "Create": {
        "IndexName": "OrderStatusIndex",
        "KeySchema": [
          {"AttributeName": "OrderStatus", "KeyType": "HASH"},
          {"AttributeName": "OrderDate", "KeyType": "RANGE"}
        ],
        "Projection": {"ProjectionType": "ALL"}
      }
    }
  ]'""",
            {
                "TableDescription": {
                    "TableStatus": "UPDATING",
                    "GlobalSecondaryIndexes": [
                        {"IndexName": "OrderStatusIndex", "IndexStatus": "CREATING"}
                    ],
                }
            },
        ),
        Command(
            r"""aws dynamodb query \
  --table-name UserOrders \
  --index-name OrderStatusIndex \
  --key-condition-expression "OrderStatus = :status" \
  --expression-attribute-values '{
    ":status": {"S": "Pending"}
  }'""",
            {"Items": [PAID_ORDER, CHEAP_ORDER], "Count": 2},
        ),
    ),
    tables=(
        table(
            "UserOrders",
            "UserID",
            "OrderDate",
            more=("PaymentStatus",),
            LocalSecondaryIndexes=[
                {
                    "IndexName": "UserPaymentStatusIndex",
                    "KeySchema": [
                        {"AttributeName": "UserID", "KeyType": "HASH"},
                        {"AttributeName": "PaymentStatus", "KeyType": "RANGE"},
                    ],
                    "Projection": {"ProjectionType": "ALL"},
                }
            ],
        ),
    ),
    items={"UserOrders": (PAID_ORDER, CHEAP_ORDER, OLD_ORDER)},
)

SINGLE_TABLE = Section(
    "one table for many kinds of things",
    (
        Command(
            r"""aws dynamodb query \
  --table-name AppTable \
  --key-condition-expression "PK = :pk" \
  --expression-attribute-values '{":pk":{"S":"user#1"}}'""",
            {
                "Items": [
                    {"PK": {"S": "user#1"}, "SK": {"S": "ADDRESS#HOME"}},
                    {"PK": {"S": "user#1"}, "SK": {"S": "ORDER#123"}},
                    {"PK": {"S": "user#1"}, "SK": {"S": "ORDER#456"}},
                    {"PK": {"S": "user#1"}, "SK": {"S": "PROFILE#INFO"}},
                ],
                "Count": 4,
            },
        ),
    ),
    tables=(table("AppTable", "PK", "SK"),),
    items={
        "AppTable": tuple(
            {"PK": {"S": user}, "SK": {"S": sort}}
            for user in ("user#1", "user#2")
            for sort in ("PROFILE#INFO", "ORDER#123", "ORDER#456", "ADDRESS#HOME")
        )
    },
)

SECTIONS = (QUERY_AND_SCAN, INDEXES, SINGLE_TABLE)
