"""The guides' commands on tables and single items."""

from guides.commands import ONLY_THE_CHANGE, ORDER, USER_ORDERS, Command, Section

FIRST_STEPS = Section(
    "first steps on a local server",
    (
        Command(
            "aws dynamodb list-tables --endpoint-url http://localhost:8000", {"TableNames": []}
        ),
        Command(
            r"""aws dynamodb create-table \
  --table-name Users \
  --attribute-definitions AttributeName=UserID,AttributeType=S \
  --key-schema AttributeName=UserID,KeyType=HASH \
  --provisioned-throughput ReadCapacityUnits=5,WriteCapacityUnits=5 \
  --endpoint-url http://localhost:8000""",
            {
                "TableDescription": {
                    "TableName": "Users",
                    "TableStatus": "CREATING",
                    "KeySchema": [{"AttributeName": "UserID", "KeyType": "HASH"}],
                    "ProvisionedThroughput": {"ReadCapacityUnits": 5, "WriteCapacityUnits": 5},
                    "ItemCount": 0,
                }
            },
        ),
        Command(
            r"""aws dynamodb put-item \
  --table-name Users \
  --item '{"UserID": {"S": "U001"}, "Name": {"S": "Vilas"},"""
            r""" "Skills": {"L": [{"S": "AWS"}, {"S": "Kubernetes"}]}}' \
  --endpoint-url http://localhost:8000""",
        ),
        Command(
            r"""aws dynamodb get-item \
  --table-name Users \
  --key '{"UserID": {"S": "U001"}}' \
  --endpoint-url http://localhost:8000""",
            {
                "Item": {
                    "UserID": {"S": "U001"},
                    "Name": {"S": "Vilas"},
                    "Skills": {"L": [{"S": "AWS"}, {"S": "Kubernetes"}]},
                }
            },
        ),
    ),
)

COMPOSITE_KEYS = Section(
    "a table with a sort key",
    (
        Command(
            r"""aws dynamodb create-table \
  --table-name UserOrders \
  --attribute-definitions \
    AttributeName=UserID,AttributeType=S \
    AttributeName=OrderDate,AttributeType=S \
  --key-schema \
    AttributeName=UserID,KeyType=HASH \
    AttributeName=OrderDate,KeyType=RANGE \
  --billing-mode PAY_PER_REQUEST""",
            {
                "TableDescription": {
                    "TableName": "UserOrders",
                    "KeySchema": [
                        {"AttributeName": "UserID", "KeyType": "HASH"},
                        {"AttributeName": "OrderDate", "KeyType": "RANGE"},
                    ],
                    "BillingModeSummary": {"BillingMode": "PAY_PER_REQUEST"},
                    "ProvisionedThroughput": {"ReadCapacityUnits": 0, "WriteCapacityUnits": 0},
                }
            },
        ),
    ),
)

UPDATE_KEY = """--key '{
    "UserID": {"S": "user1"}, 
    "OrderDate": {"S": "2024-11-05"}
  }'"""  # noqa: W291 as the guide has it
DELETE_KEY = """--key '{
    "UserID": {"S": "user1"},
    "OrderDate": {"S": "2024-11-05"}
  }'"""

CREATE_READ_UPDATE_DELETE = Section(
    "create, read, update, delete",
    (
        Command(
            r"""aws dynamodb put-item \
  --table-name UserOrders \
  --item '{
    "UserID": {"S": "user1"},
    "OrderDate": {"S": "2024-11-05"},
    "OrderID": {"S": "ORD123"},
    "OrderTotal": {"N": "200"}
  }'"""
        ),
        Command(
            r"""aws dynamodb put-item \
  --table-name UserOrders \
  --item '{
    "UserID": {"S": "user1"},
    "OrderDate": {"S": "2024-11-05"},
    "OrderID": {"S": "ORD123"},
    "OrderTotal": {"N": "200"}
  }' \
  --condition-expression "attribute_not_exists(UserID)"
""",
            error="(ConditionalCheckFailedException) when calling the PutItem operation: "
            "The conditional request failed",
        ),
        Command(
            r"""aws dynamodb get-item \
  --table-name UserOrders \
  --key '{
    "UserID": {"S": "user1"},
    "OrderDate": {"S": "2024-11-05"}
  }'""",
            {"Item": ORDER},
        ),
        Command(
            '--projection-expression "OrderID, OrderTotal"',
            {"Item": {"OrderID": {"S": "ORD123"}, "OrderTotal": {"N": "200"}}},
            mended=f"aws dynamodb get-item --table-name UserOrders {DELETE_KEY} "
            '--projection-expression "OrderID, OrderTotal"',
            flaw=ONLY_THE_CHANGE,
        ),
        Command(
            r"""aws dynamodb update-item \
  --table-name UserOrders \
  --key '{
    "UserID": {"S": "user1"}, 
    "OrderDate": {"S": "2024-11-05"}
  ' \
  --update-expression "SET OrderTotal = :val" \
  --expression-attribute-values '":val": {"N": "250"}'""",  # noqa: W291
            mended=f"aws dynamodb update-item --table-name UserOrders {UPDATE_KEY} "
            '--update-expression "SET OrderTotal = :val" '
            """--expression-attribute-values '{":val": {"N": "250"}}'""",
            flaw="the key's last brace and the values' two",
        ),
        Command(
            """--update-expression "ADD OrderTotal :inc"
--expression-attribute-values '":inc": {"N": "50"}'""",
            {"Attributes": {"OrderTotal": {"N": "300"}}},
            mended=f"aws dynamodb update-item --table-name UserOrders {UPDATE_KEY} "
            '--update-expression "ADD OrderTotal :inc" '
            """--expression-attribute-values '{":inc": {"N": "50"}}' """
            "--return-values UPDATED_NEW",
            flaw=ONLY_THE_CHANGE,
        ),
        Command(
            """--condition-expression "PaymentStatus <> :status"
""",
            {"Attributes": ORDER | {"OrderTotal": {"N": "300"}, "PaymentStatus": {"S": "Paid"}}},
            mended=f"aws dynamodb update-item --table-name UserOrders {UPDATE_KEY} "
            '--update-expression "SET PaymentStatus = :status" '
            """--expression-attribute-values '{":status": {"S": "Paid"}}' """
            '--condition-expression "PaymentStatus <> :status" --return-values ALL_NEW',
            flaw=ONLY_THE_CHANGE,
        ),
        Command(
            """--update-expression "SET PaymentStatus = :status"
--expression-attribute-values '":status": {"S": "Paid"}'""",
            mended=f"aws dynamodb update-item --table-name UserOrders {UPDATE_KEY} "
            '--update-expression "SET PaymentStatus = :status" '
            """--expression-attribute-values '{":status": {"S": "Paid"}}' """
            '--condition-expression "PaymentStatus <> :status"',
            flaw=ONLY_THE_CHANGE,
            error="The conditional request failed",
        ),
        Command(
            """--condition-expression "OrderTotal < :max"
--expression-attribute-values '":max": {"N": "300"}'""",
            mended=f"aws dynamodb delete-item --table-name UserOrders {DELETE_KEY} "
            """--condition-expression "OrderTotal < :max" """
            """--expression-attribute-values '{":max": {"N": "300"}}'""",
            flaw=ONLY_THE_CHANGE,
            error="The conditional request failed",
        ),
        Command(
            r"""aws dynamodb delete-item \
  --table-name UserOrders \
  --key '{
    "UserID": {"S": "user1"},
    "OrderDate": {"S": "2024-11-05"}
  }'"""
        ),
        # "If no item exists, the output is empty."
        # "If the item doesn't exist, DynamoDB does nothing."
        Command(f"aws dynamodb get-item --table-name UserOrders {DELETE_KEY}"),
        Command(f"aws dynamodb delete-item --table-name UserOrders {DELETE_KEY}"),
    ),
    tables=(USER_ORDERS,),
)

SECTIONS = (FIRST_STEPS, COMPOSITE_KEYS, CREATE_READ_UPDATE_DELETE)
