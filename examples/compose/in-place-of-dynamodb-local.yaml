# The service of AWS's guide to DynamoDB Local, with another image:
#
#   docker build -t stator .
#   docker compose -f examples/compose/in-place-of-dynamodb-local.yaml up
#
# On Linux, add `user:` with the owner of ./docker/dynamodb. Without it the server cannot write
# there, keeps the data in the container, and says so.
services:
  dynamodb-local:
    image: stator # was amazon/dynamodb-local
    container_name: dynamodb-local
    command: -jar DynamoDBLocal.jar -sharedDb -dbPath ./data
    working_dir: /home/dynamodblocal
    volumes:
      - ./docker/dynamodb:/home/dynamodblocal/data
    ports:
      - 8000:8000
