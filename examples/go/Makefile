# Generates the package stator/v1 from the contract, and builds bin/client.

GO ?= go
PROTOC ?= protoc
PROTO ?= ../../proto

CONTRACT := $(PROTO)/stator/v1/data.proto $(PROTO)/stator/v1/stream.proto

bin/client: *.go stator/v1/data.pb.go
	$(GO) build -o $@ .

stator/v1/data.pb.go: $(CONTRACT) go.mod
	$(GO) build -o bin/ tool
	$(PROTOC) --proto_path=$(PROTO) \
		--plugin=bin/protoc-gen-go --go_out=. \
		--plugin=bin/protoc-gen-go-grpc --go-grpc_out=. \
		$(CONTRACT)
