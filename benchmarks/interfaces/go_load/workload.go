package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	pb "stator/benchmarks/go_load/stator/v1"
)

// See Workload in ../workloads.py.
type workload struct {
	Operation string            `json:"operation"`
	Requests  []json.RawMessage `json:"requests"`
	Items     int               `json:"items"`
	IsWrite   bool              `json:"is_write"`
	IsOnce    bool              `json:"is_once"`
	Mark      string            `json:"mark"`
	Stamp     string            `json:"stamp"`

	file     string
	messages [][]byte // the requests, as protobuf
}

type request struct {
	operation  string
	body       []byte
	invocation string // of a write
}

func readWorkload(file string) *workload {
	load := &workload{file: file}
	check(json.Unmarshal(must(os.ReadFile(file)), load))
	messages := pb.File_stator_v1_data_proto.Messages()
	kind := messages.ByName(protoreflect.Name(load.Operation + "Request"))
	for _, body := range load.Requests {
		var members any
		check(json.Unmarshal(body, &members))
		message := dynamicpb.NewMessage(kind)
		check(protojson.Unmarshal(must(json.Marshal(wrapped(members, kind))), message))
		load.messages = append(load.messages, must(proto.Marshal(message)))
	}
	return load
}

// A write gets a new UUID as its invocation id, and in place of each stamp, which is as long.
func (load *workload) request(number int, asProtobuf bool) request {
	body := []byte(load.Requests[number%len(load.Requests)])
	if asProtobuf {
		body = load.messages[number%len(load.messages)]
	}
	if !load.IsWrite {
		return request{load.Operation, body, ""}
	}
	high, low := rand.Uint64(), rand.Uint64()
	id := fmt.Sprintf("%08x-%04x-%04x-%04x-%012x",
		high>>32, uint16(high>>16), uint16(high), low>>48, low&(1<<48-1))
	return request{load.Operation, bytes.ReplaceAll(body, []byte(load.Stamp), []byte(id)), id}
}

// The messages that stand where DynamoDB's JSON has a bare map or list.
var wrappers = map[protoreflect.Name]bool{
	"AttributeMap": true, "AttributeList": true, "WriteRequestList": true,
}

// wrapped turns DynamoDB's JSON into the JSON of a message of the contract.
func wrapped(value any, kind protoreflect.MessageDescriptor) any {
	if kind == nil {
		return value
	}
	if wrappers[kind.Name()] {
		value = map[string]any{kind.Fields().Get(0).JSONName(): value}
	}
	members := value.(map[string]any)
	for name, member := range members {
		switch field := kind.Fields().ByJSONName(name); {
		case field.IsMap():
			entries := member.(map[string]any)
			for key, entry := range entries {
				entries[key] = wrapped(entry, field.MapValue().Message())
			}
		case field.IsList():
			elements := member.([]any)
			for position, element := range elements {
				elements[position] = wrapped(element, field.Message())
			}
		default:
			members[name] = wrapped(member, field.Message())
		}
	}
	return members
}
