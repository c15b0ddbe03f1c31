# Generates the stubs from the contract.
version: v2
plugins:
  - local: protoc-gen-ts_proto
    out: generated
    opt: [outputServices=grpc-js, useOptionals=all, outputJsonMethods=false]
