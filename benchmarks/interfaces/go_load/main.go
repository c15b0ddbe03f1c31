// Sends the same requests by HTTP, by unary gRPC or on the stream, from callers in a closed loop.
//
// ../loads.py starts it. It reads one turn a line, as JSON, and prints one outcome a line.
// Connections stay open between turns. Each request is signed as it is sent. Answers are checked
// but not decoded, so that the load leaves the cores to the server.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"sync"
	"time"
)

// As many callers share a gRPC connection. By HTTP each has its own.
const callersPerConnection = 64

type turn struct {
	Interface string  `json:"interface"`
	Port      int     `json:"port"`
	Workload  string  `json:"workload"` // a file
	Callers   int     `json:"callers"`
	Seconds   float64 `json:"seconds"` // each caller makes at least one call
}

type outcome struct {
	Seconds    float64 `json:"seconds"`
	Latencies  []int64 `json:"latencies"` // nanoseconds, of the right answers only
	Refusals   int     `json:"refusals"`
	Errors     int     `json:"errors"`
	FirstError string  `json:"first_error"`
}

// A connection sends a request and returns its answer's bytes, which last until the next call.
type connection interface {
	call(request request) ([]byte, error)
}

// errRefused is the answer of a server that has too much to do.
var errRefused = errors.New("refused")

type connectionKey struct {
	kind         string
	port, number int
}

var connections = map[connectionKey]connection{}

func connectionOf(turn turn, caller int) connection {
	key := connectionKey{turn.Interface, turn.Port, caller}
	if turn.Interface != "http" {
		key.number = caller / callersPerConnection
	}
	if connections[key] == nil {
		connections[key] = connect(turn.Interface, fmt.Sprintf("127.0.0.1:%d", turn.Port))
	}
	return connections[key]
}

func connect(kind, address string) connection {
	switch kind {
	case "http":
		return &httpConnection{address: address}
	case "unary":
		return unaryConnection{dial(address)}
	case "stream":
		return newStreamConnection(dial(address))
	case "empty":
		return emptyConnection{dial(address)}
	}
	log.Fatalf("there is no interface %q", kind)
	return nil
}

func run(turn turn, load *workload) outcome {
	total := outcome{Latencies: []int64{}}
	var guard sync.Mutex
	var callers sync.WaitGroup
	started := time.Now()
	deadline := started.Add(time.Duration(turn.Seconds * float64(time.Second)))
	for caller := range turn.Callers {
		connection := connectionOf(turn, caller)
		callers.Go(func() {
			// No two callers write the same item, so transactions do not conflict.
			for number := caller; !load.IsOnce || number < len(load.Requests); number += turn.Callers {
				request := load.request(number, turn.Interface == "unary")
				begun := time.Now()
				answer, err := connection.call(request)
				ended := time.Now()
				if found := bytes.Count(answer, []byte(load.Mark)); err == nil && found != load.Items {
					err = fmt.Errorf("%d items instead of %d: %.300q", found, load.Items, answer)
				}
				guard.Lock()
				total.add(ended.Sub(begun), err)
				guard.Unlock()
				if ended.After(deadline) {
					return
				}
			}
		})
	}
	callers.Wait()
	total.Seconds = time.Since(started).Seconds()
	return total
}

func (total *outcome) add(latency time.Duration, err error) {
	switch {
	case err == nil:
		total.Latencies = append(total.Latencies, int64(latency))
	case errors.Is(err, errRefused):
		total.Refusals++
	default:
		total.Errors++
		if total.FirstError == "" {
			total.FirstError = err.Error()
		}
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	turns, outcomes := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	load := &workload{}
	for {
		var next turn
		err := turns.Decode(&next)
		if err == io.EOF {
			return
		}
		check(err)
		if load.file != next.Workload {
			load = readWorkload(next.Workload)
		}
		check(outcomes.Encode(run(next, load)))
	}
}
