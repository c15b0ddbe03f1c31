# Stator with its console, and an application that waits for it:
#
#   docker compose -f examples/compose/compose.yaml up --build
#
# The server takes any key, so its ports are published on loopback alone.
name: stator

services:
  stator:
    build: ../..
    # 0.0.0.0 is the container's own network, where the other services are.
    command: [local, --host=0.0.0.0, --folder=/data/stator, --console-port=8003]
    ports:
      - 127.0.0.1:8000:8000 # DynamoDB's API
      - 127.0.0.1:8001:8001 # gRPC
      - 127.0.0.1:8003:8003 # the console
    volumes:
      - data:/data
    # The image has no curl.
    healthcheck:
      test:
        - CMD
        - python3
        - -c
        - |
          from http.client import HTTPConnection
          server = HTTPConnection("127.0.0.1", 8000, timeout=4)
          server.request("GET", "/")
          raise SystemExit(server.getresponse().status != 200)
      interval: 2s
      timeout: 5s
      start_period: 60s

  # Put your own in its place. It needs `depends_on` and these variables, and no change of its code.
  application:
    image: amazon/aws-cli
    command: [dynamodb, list-tables]
    depends_on:
      stator:
        condition: service_healthy
    environment:
      AWS_ENDPOINT_URL: http://stator:8000
      AWS_REGION: us-east-1
      AWS_DEFAULT_REGION: us-east-1
      AWS_ACCESS_KEY_ID: local
      AWS_SECRET_ACCESS_KEY: local
      AWS_PAGER: ""

volumes:
  data:
