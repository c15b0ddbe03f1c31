# Generates the package statorv1 from the contract, and builds bin/client.

GO ?= go
PROTOC ?= protoc
PROTO ?= ../../proto

MODULE := example.com/stator-client
# The contract names no Go package, so each project chooses its own.
OPTIONS := module=$(MODULE),Mstator/v1/data.proto=$(MODULE)/statorv1

bin/client: *.go statorv1/data.pb.go
	$(GO) build -o $@ .

statorv1/data.pb.go: $(PROTO)/stator/v1/data.proto go.mod
	$(GO) build -o bin/ tool
	$(PROTOC) --proto_path=$(PROTO) \
		--plugin=bin/protoc-gen-go --go_out=. --go_opt=$(OPTIONS) \
		--plugin=bin/protoc-gen-go-grpc --go-grpc_out=. --go-grpc_opt=$(OPTIONS) \
		stator/v1/data.proto
