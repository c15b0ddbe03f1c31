// A client of Stator's gRPC API: it creates a table, puts an item, reads it back, and then has two
// writes refused. Calls are signed with the key in AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and
// AWS_SESSION_TOKEN, or carry the service account token in the file of -token.
package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	pb "example.com/stator-client/stator/v1"
)

const table = "Greetings"

func main() {
	address := flag.String("address", "127.0.0.1:8001", "the server's gRPC address")
	ca := flag.String("ca", "", "use TLS, and trust the certificate authority in this file")
	var token Token
	flag.StringVar(&token.File, "token", "", "send the token in this file instead of signing")
	flag.StringVar(&token.Role, "role", "", "the token's role, if several trust it")
	useStream := flag.Bool("stream", false, "send two calls on a stream instead")
	flag.Parse()
	if err := run(*address, *ca, token, *useStream); err != nil {
		if detail := detailOf(err); detail != nil {
			err = fmt.Errorf("%s: %s", detail.GetErrorType(), detail.GetMessage())
		}
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(address, ca string, token Token, useStream bool) error {
	conn, err := connect(address, ca, token)
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	if useStream {
		return exchange(ctx, pb.NewCallStreamClient(conn))
	}
	client := pb.NewDynamoDBClient(conn)
	if err := createTable(ctx, client); err != nil {
		return err
	}
	if err := putAndGet(ctx, client); err != nil {
		return err
	}
	return putAgain(ctx, client)
}

func connect(address, ca string, token Token) (*grpc.ClientConn, error) {
	transport := insecure.NewCredentials()
	if ca != "" {
		var err error
		if transport, err = credentials.NewClientTLSFromFile(ca, ""); err != nil {
			return nil, err
		}
	}
	if token.File != "" {
		return grpc.NewClient(address,
			grpc.WithTransportCredentials(transport), grpc.WithPerRPCCredentials(token))
	}
	key := AccessKey{
		ID:           os.Getenv("AWS_ACCESS_KEY_ID"),
		Secret:       os.Getenv("AWS_SECRET_ACCESS_KEY"),
		SessionToken: os.Getenv("AWS_SESSION_TOKEN"),
	}
	return grpc.NewClient(address, grpc.WithTransportCredentials(transport),
		grpc.WithUnaryInterceptor(key.Sign), grpc.WithStreamInterceptor(key.SignStream))
}

// createTable creates the table unless it exists, and waits until it is active.
func createTable(ctx context.Context, client pb.DynamoDBClient) error {
	_, err := client.CreateTable(ctx, &pb.CreateTableRequest{
		TableName: proto.String(table),
		AttributeDefinitions: []*pb.AttributeDefinition{{
			AttributeName: proto.String("Language"),
			AttributeType: pb.ScalarAttributeType_SCALAR_ATTRIBUTE_TYPE_S.Enum(),
		}},
		KeySchema: []*pb.KeySchemaElement{{
			AttributeName: proto.String("Language"),
			KeyType:       pb.KeyType_KEY_TYPE_HASH.Enum(),
		}},
		BillingMode: pb.BillingMode_BILLING_MODE_PAY_PER_REQUEST.Enum(),
	})
	if err != nil && detailOf(err).GetErrorType() != pb.ErrorType_ERROR_TYPE_RESOURCE_IN_USE {
		return err
	}
	for {
		answer, err := client.DescribeTable(ctx, &pb.DescribeTableRequest{TableName: proto.String(table)})
		if err != nil || answer.GetTable().GetTableStatus() == pb.TableStatus_TABLE_STATUS_ACTIVE {
			return err
		}
		time.Sleep(100 * time.Millisecond)
	}
}

func putAndGet(ctx context.Context, client pb.DynamoDBClient) error {
	_, err := client.PutItem(ctx, &pb.PutItemRequest{
		TableName: proto.String(table),
		Item: &pb.AttributeMap{Attributes: map[string]*pb.AttributeValue{
			"Language": text("Go"),
			"Greeting": text("Hello from Go"),
			"Since":    {Value: &pb.AttributeValue_N{N: "2009"}},
		}},
	})
	if err != nil {
		return err
	}
	answer, err := client.GetItem(ctx, &pb.GetItemRequest{
		TableName:      proto.String(table),
		Key:            keyOf("Go"),
		ConsistentRead: proto.Bool(true),
	})
	if err != nil {
		return err
	}
	fmt.Println(greetingOf(answer.GetItem()))
	return nil
}

// putAgain puts the item only if it is new: first by itself, and then in a transaction.
func putAgain(ctx context.Context, client pb.DynamoDBClient) error {
	isNew := proto.String("attribute_not_exists(Greeting)")
	oldItem := pb.ReturnValuesOnConditionCheckFailure_RETURN_VALUES_ON_CONDITION_CHECK_FAILURE_ALL_OLD
	_, err := client.PutItem(ctx, &pb.PutItemRequest{
		TableName:                           proto.String(table),
		Item:                                keyOf("Go"),
		ConditionExpression:                 isNew,
		ReturnValuesOnConditionCheckFailure: &oldItem,
	})
	if err := explain(err); err != nil {
		return err
	}
	other := &pb.Put{TableName: proto.String(table), Item: keyOf("Latin")}
	again := &pb.Put{
		TableName:                           proto.String(table),
		Item:                                keyOf("Go"),
		ConditionExpression:                 isNew,
		ReturnValuesOnConditionCheckFailure: &oldItem,
	}
	_, err = client.TransactWriteItems(ctx, &pb.TransactWriteItemsRequest{
		TransactItems: []*pb.TransactWriteItem{{Put: other}, {Put: again}},
	})
	return explain(err)
}

// explain prints why a write was refused. It returns any other error.
func explain(err error) error {
	switch detail := detailOf(err); detail.GetErrorType() {
	case pb.ErrorType_ERROR_TYPE_CONDITIONAL_CHECK_FAILED:
		fmt.Printf("The condition failed on %q\n", greetingOf(detail.GetItem()))
	case pb.ErrorType_ERROR_TYPE_TRANSACTION_CANCELED:
		fmt.Println("The transaction was cancelled")
		for _, reason := range detail.GetCancellationReasons() {
			code := cmp.Or(reason.GetCode(), detail.GetCommonCancellationCode())
			fmt.Printf("  %s %q\n", code, greetingOf(reason.GetItem()))
		}
	default:
		return err
	}
	return nil
}

// detailOf returns DynamoDB's error, or nil if there is none, as when a connection fails.
func detailOf(err error) *pb.DynamoDBErrorDetail {
	for _, each := range status.Convert(err).Details() {
		if detail, ok := each.(*pb.DynamoDBErrorDetail); ok {
			return detail
		}
	}
	return nil
}

func keyOf(language string) *pb.AttributeMap {
	return &pb.AttributeMap{Attributes: map[string]*pb.AttributeValue{"Language": text(language)}}
}

func greetingOf(item *pb.AttributeMap) string {
	return item.GetAttributes()["Greeting"].GetS()
}

func text(value string) *pb.AttributeValue {
	return &pb.AttributeValue{Value: &pb.AttributeValue_S{S: value}}
}
