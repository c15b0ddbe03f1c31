package main

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	pb "example.com/stator-client/stator/v1"
)

// AccessKey signs calls. Only a temporary key has a SessionToken.
type AccessKey struct {
	ID, Secret, SessionToken string
}

// Sign is a grpc.UnaryClientInterceptor. Put it last, so that nothing changes a signed request.
func (key AccessKey) Sign(ctx context.Context, method string, request, reply any,
	conn *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	body, err := proto.Marshal(request.(proto.Message))
	if err != nil {
		return err
	}
	date, signature := key.signature(method, body)
	ctx = metadata.AppendToOutgoingContext(key.named(ctx),
		"x-stator-date", date, "x-stator-signature", signature)
	options = append([]grpc.CallOption{grpc.ForceCodec(signedBody(body))}, options...)
	return invoke(ctx, method, request, reply, conn, options...)
}

// SignStream is a grpc.StreamClientInterceptor. It signs each batch of a CallStream.
func (key AccessKey) SignStream(ctx context.Context, kind *grpc.StreamDesc, conn *grpc.ClientConn,
	method string, open grpc.Streamer, options ...grpc.CallOption) (grpc.ClientStream, error) {
	stream, err := open(key.named(ctx), kind, conn, method, options...)
	if err != nil {
		return nil, err
	}
	return signingStream{stream, key, method}, nil
}

type signingStream struct {
	grpc.ClientStream
	key    AccessKey
	method string
}

func (stream signingStream) SendMsg(message any) error {
	if batch, ok := message.(*pb.SignedBatch); ok {
		batch.Date, batch.Signature = stream.key.signature(stream.method, batch.Batch)
	}
	return stream.ClientStream.SendMsg(message)
}

// named adds the metadata that names the key.
func (key AccessKey) named(ctx context.Context) context.Context {
	ctx = metadata.AppendToOutgoingContext(ctx, "x-stator-access-key", key.ID)
	if key.SessionToken != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "x-stator-session-token", key.SessionToken)
	}
	return ctx
}

func (key AccessKey) signature(method string, body []byte) (date, signature string) {
	date = time.Now().UTC().Format("20060102T150405Z")
	digest := sha256.Sum256(body)
	mac := hmac.New(sha256.New, []byte(key.Secret))
	mac.Write([]byte(strings.Join([]string{
		"STATOR-HMAC-SHA256", method, date, key.ID, key.SessionToken, hex.EncodeToString(digest[:]),
	}, "\n")))
	return date, hex.EncodeToString(mac.Sum(nil))
}

// signedBody is a codec that sends exactly the bytes that were signed. Serializing the request a
// second time could put an item's attributes in another order, and the signature would not match.
type signedBody []byte

func (signedBody) Name() string { return "proto" }

func (body signedBody) Marshal(any) ([]byte, error) { return body, nil }

func (signedBody) Unmarshal(data []byte, reply any) error {
	return proto.Unmarshal(data, reply.(proto.Message))
}
