package main

import (
	"context"
	"io"
	"log"
	"runtime"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	pb "stator/benchmarks/go_load/stator/v1"
)

const exchange = "/stator.v1.CallStream/Exchange"

// A batch takes no further call once it has so many bytes. The contract allows 16 MB.
const batchBytesEnough = 8 << 20

// streamConnection follows stream.proto. Its callers know nothing of each other. Whichever calls
// are waiting share a message. A broken stream ends the program.
type streamConnection struct {
	channel    *grpc.ClientConn
	waiting    chan *pb.Call
	lastID     atomic.Uint64
	unanswered sync.Map // a call's id -> the channel for its answer
}

func newStreamConnection(channel *grpc.ClientConn) *streamConnection {
	waiting := make(chan *pb.Call, callersPerConnection)
	connection := &streamConnection{channel: channel, waiting: waiting}
	go func() {
		for {
			connection.useStream()
		}
	}()
	return connection
}

func (connection *streamConnection) call(request request) ([]byte, error) {
	id, answered := connection.lastID.Add(1), make(chan *pb.Answer, 1)
	connection.unanswered.Store(id, answered)
	connection.waiting <- &pb.Call{
		Id:                  id,
		Operation:           request.operation,
		Request:             request.body,
		TimeoutMilliseconds: uint32(callTimeout.Milliseconds()),
		InvocationId:        request.invocation,
	}
	answer := <-answered
	if answer.IsError {
		return nil, errorOf(answer.Body)
	}
	return answer.Body, nil
}

// useStream opens a stream, and sends on it until the gateway asks for its end.
func (connection *streamConnection) useStream() {
	ctx := metadata.AppendToOutgoingContext(context.Background(), "x-stator-access-key", accessKey)
	kind := &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}
	stream := must(connection.channel.NewStream(ctx, kind, exchange))
	check(stream.RecvMsg(&pb.AnswerBatch{})) // the greeting
	ending := make(chan struct{})
	go connection.receive(stream, sync.OnceFunc(func() { close(ending) }))
	for {
		select {
		case first := <-connection.waiting:
			batch, date := must(proto.Marshal(connection.batchFrom(first))), dateNow()
			signature := grpcSignature(exchange, date, batch)
			check(stream.SendMsg(&pb.SignedBatch{Batch: batch, Date: date, Signature: signature}))
		case <-ending:
			check(stream.CloseSend())
			return
		}
	}
}

func (connection *streamConnection) batchFrom(first *pb.Call) *pb.CallBatch {
	// Go runs a goroutine that was just woken before all others. So let the callers that are ready
	// go first, as grpc-go's own writer does. A lone call does not wait.
	runtime.Gosched()
	calls, size := []*pb.Call{first}, len(first.Request)
	for len(connection.waiting) > 0 && size < batchBytesEnough {
		call := <-connection.waiting
		calls, size = append(calls, call), size+len(call.Request)
	}
	return &pb.CallBatch{Calls: calls}
}

func (connection *streamConnection) receive(stream grpc.ClientStream, end func()) {
	for {
		var batch pb.AnswerBatch
		err := stream.RecvMsg(&batch)
		if err == io.EOF {
			return
		}
		check(err)
		if batch.IsEnding {
			end()
		}
		for _, answer := range batch.Answers {
			answered, isKnown := connection.unanswered.LoadAndDelete(answer.Id)
			if !isKnown {
				log.Fatalf("no call waits for the answer %d", answer.Id)
			}
			answered.(chan *pb.Answer) <- answer
		}
	}
}
