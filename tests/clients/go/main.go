// Calls AWS's DAX client for Go. programs.py says how it is spoken to.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"reflect"

	"github.com/aws/aws-dax-go-v2/dax"
	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb/types"
	"github.com/aws/smithy-go"
)

// The kinds of attribute values, by their names in JSON.
var kinds = map[string]any{
	"S": types.AttributeValueMemberS{}, "N": types.AttributeValueMemberN{},
	"B": types.AttributeValueMemberB{}, "SS": types.AttributeValueMemberSS{},
	"NS": types.AttributeValueMemberNS{}, "BS": types.AttributeValueMemberBS{},
	"L": types.AttributeValueMemberL{}, "M": types.AttributeValueMemberM{},
	"BOOL": types.AttributeValueMemberBOOL{}, "NULL": types.AttributeValueMemberNULL{},
}

func main() {
	key := aws.Credentials{
		AccessKeyID:     os.Getenv("AWS_ACCESS_KEY_ID"),
		SecretAccessKey: os.Getenv("AWS_SECRET_ACCESS_KEY"),
		SessionToken:    os.Getenv("AWS_SESSION_TOKEN"),
	}
	provider := aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
		return key, nil
	})
	config := aws.Config{Region: os.Getenv("AWS_REGION"), Credentials: provider}
	client, err := dax.NewFromConfig(config, os.Args[1])
	must(err)
	calls, answers := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var call [2]json.RawMessage
		if err := calls.Decode(&call); err == io.EOF {
			return
		} else {
			must(err)
		}
		method := reflect.ValueOf(client).MethodByName(parsed[string](call[0]))
		request := reflect.New(method.Type().In(1)).Elem()
		fill(request, call[1])
		results := method.Call([]reflect.Value{reflect.ValueOf(context.Background()), request})
		if err, failed := results[1].Interface().(error); failed {
			must(answers.Encode(described(err)))
		} else {
			must(answers.Encode(plain(results[0])))
		}
	}
}

func described(err error) map[string]any {
	said := map[string]any{"Error": fmt.Sprintf("%T", err), "Message": err.Error()}
	if refused := smithy.APIError(nil); errors.As(err, &refused) {
		said["Error"] = refused.ErrorCode()
	}
	if cancelled := (*types.TransactionCanceledException)(nil); errors.As(err, &cancelled) {
		said["CancellationReasons"] = plain(reflect.ValueOf(cancelled.CancellationReasons))
	}
	return said
}

// fill is json.Unmarshal with attribute values, which are the only interfaces in a request.
func fill(into reflect.Value, text json.RawMessage) {
	switch kind := into.Kind(); {
	case kind == reflect.Interface:
		for name, content := range parsed[map[string]json.RawMessage](text) {
			value := reflect.New(reflect.TypeOf(kinds[name]))
			fill(value.Elem().FieldByName("Value"), content)
			into.Set(value)
		}
	case kind == reflect.Pointer:
		into.Set(reflect.New(into.Type().Elem()))
		fill(into.Elem(), text)
	case kind == reflect.Struct:
		for name, content := range parsed[map[string]json.RawMessage](text) {
			fill(into.FieldByName(name), content)
		}
	case kind == reflect.Map:
		into.Set(reflect.MakeMap(into.Type()))
		for name, content := range parsed[map[string]json.RawMessage](text) {
			value := reflect.New(into.Type().Elem()).Elem()
			fill(value, content)
			into.SetMapIndex(reflect.ValueOf(name), value)
		}
	case kind == reflect.Slice && into.Type().Elem().Kind() != reflect.Uint8:
		elements := parsed[[]json.RawMessage](text)
		into.Set(reflect.MakeSlice(into.Type(), len(elements), len(elements)))
		for at, content := range elements {
			fill(into.Index(at), content)
		}
	default:
		must(json.Unmarshal(text, into.Addr().Interface()))
	}
}

// plain undoes fill.
func plain(value reflect.Value) any {
	members := map[string]any{}
	switch kind := value.Kind(); {
	case (kind == reflect.Interface || kind == reflect.Pointer || kind == reflect.Map) && value.IsNil():
		return nil
	case kind == reflect.Interface:
		member := value.Elem().Elem()
		name := member.Type().Name()[len("AttributeValueMember"):]
		members[name] = plain(member.FieldByName("Value"))
	case kind == reflect.Pointer:
		return plain(value.Elem())
	case kind == reflect.Struct:
		for _, field := range reflect.VisibleFields(value.Type()) {
			if field.IsExported() && field.Name != "ResultMetadata" {
				members[field.Name] = plain(value.FieldByIndex(field.Index))
			}
		}
	case kind == reflect.Map:
		for _, name := range value.MapKeys() {
			members[name.String()] = plain(value.MapIndex(name))
		}
	case kind == reflect.Slice && value.Type().Elem().Kind() == reflect.Uint8:
		return append([]byte{}, value.Bytes()...)
	case kind == reflect.Slice:
		elements := []any{}
		for at := range value.Len() {
			elements = append(elements, plain(value.Index(at)))
		}
		return elements
	default:
		return value.Interface()
	}
	return members
}

func parsed[T any](text json.RawMessage) (value T) {
	must(json.Unmarshal(text, &value))
	return value
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
