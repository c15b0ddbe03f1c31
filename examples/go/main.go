// A client of Stator's gRPC API: it creates a table, puts an item and reads it back.
// Calls are signed with the key in AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN,
// or carry the service account token in the file of -token.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	pb "example.com/stator-client/statorv1"
)

const table = "Greetings"

func main() {
	address := flag.String("address", "127.0.0.1:8001", "the server's gRPC address")
	ca := flag.String("ca", "", "use TLS, and trust the certificate authority in this file")
	var token Token
	flag.StringVar(&token.File, "token", "", "send the token in this file instead of signing")
	flag.StringVar(&token.Role, "role", "", "the token's role, if several trust it")
	flag.Parse()
	if err := run(*address, *ca, token); err != nil {
		if name := errorName(err); name != "" {
			err = fmt.Errorf("%s: %s", name, status.Convert(err).Message())
		}
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(address, ca string, token Token) error {
	conn, err := connect(address, ca, token)
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	client := pb.NewDynamoDBClient(conn)
	if err := createTable(ctx, client); err != nil {
		return err
	}
	return putAndGet(ctx, client)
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
	return grpc.NewClient(address,
		grpc.WithTransportCredentials(transport), grpc.WithUnaryInterceptor(key.Sign))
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
	if err != nil && errorName(err) != "ResourceInUseException" {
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
		Key:            &pb.AttributeMap{Attributes: map[string]*pb.AttributeValue{"Language": text("Go")}},
		ConsistentRead: proto.Bool(true),
	})
	if err != nil {
		return err
	}
	fmt.Println(answer.GetItem().GetAttributes()["Greeting"].GetS())
	return nil
}

func text(value string) *pb.AttributeValue {
	return &pb.AttributeValue{Value: &pb.AttributeValue_S{S: value}}
}

// errorName returns DynamoDB's name of an error, or "" if it has none, as when a connection fails.
func errorName(err error) string {
	for _, detail := range status.Convert(err).Details() {
		if info, ok := detail.(*errdetails.ErrorInfo); ok {
			return info.GetReason()
		}
	}
	return ""
}
