package main

import (
	"context"
	"fmt"
	"io"

	"google.golang.org/protobuf/proto"

	pb "example.com/stator-client/stator/v1"
)

// exchange sends two calls in one message, and prints their answers. A program that keeps its
// stream open must also follow `is_ending`: see stream.proto.
func exchange(ctx context.Context, client pb.CallStreamClient) error {
	batch, err := proto.Marshal(&pb.CallBatch{Calls: []*pb.Call{
		{Id: 1, Operation: "ListTables", Request: []byte(`{}`)},
		{Id: 2, Operation: "DescribeTable", Request: []byte(`{"TableName": "Missing"}`)},
	}})
	if err != nil {
		return err
	}
	stream, err := client.Exchange(ctx)
	if err != nil {
		return err
	}
	if _, err := stream.Recv(); err != nil { // The gateway's greeting.
		return err
	}
	// io.EOF means that the stream has ended, and Recv tells why.
	if err := stream.Send(&pb.SignedBatch{Batch: batch}); err != nil && err != io.EOF {
		return err
	}
	if err := stream.CloseSend(); err != nil {
		return err
	}
	for {
		answers, err := stream.Recv()
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		for _, answer := range answers.GetAnswers() {
			fmt.Printf("%d: %s\n", answer.GetId(), answer.GetBody())
		}
	}
}
