package main

import (
	"context"
	"math"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

func dial(address string) *grpc.ClientConn {
	return must(grpc.NewClient(address,
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(math.MaxInt32))))
}

type unaryConnection struct{ channel *grpc.ClientConn }

func (connection unaryConnection) call(request request) ([]byte, error) {
	method, date := "/stator.v1.DynamoDB/"+request.operation, dateNow()
	sent := metadata.Pairs(
		"x-stator-access-key", accessKey,
		"x-stator-date", date,
		"x-stator-signature", grpcSignature(method, date, request.body))
	if request.invocation != "" {
		sent.Set("amz-sdk-invocation-id", request.invocation)
	}
	ctx := metadata.NewOutgoingContext(context.Background(), sent)
	return invoke(ctx, connection.channel, method, request.body)
}

// emptyConnection sends neither metadata nor a request, to ../empty_server.py.
type emptyConnection struct{ channel *grpc.ClientConn }

func (connection emptyConnection) call(request) ([]byte, error) {
	return invoke(context.Background(), connection.channel, "/Empty/Call", nil)
}

func invoke(
	ctx context.Context, channel *grpc.ClientConn, method string, message []byte,
) (answer []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	err = channel.Invoke(ctx, method, message, &answer, grpc.ForceCodec(bytesCodec{}))
	for _, detail := range status.Convert(err).Details() {
		if info, is := detail.(*errdetails.ErrorInfo); is {
			err = errorOf([]byte("#" + info.Reason + ": " + err.Error()))
		}
	}
	return answer, err
}

type bytesCodec struct{}

func (bytesCodec) Name() string { return "proto" }

func (bytesCodec) Marshal(message any) ([]byte, error) { return message.([]byte), nil }

func (bytesCodec) Unmarshal(data []byte, answer any) error {
	*answer.(*[]byte) = data
	return nil
}
