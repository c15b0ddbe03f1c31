package main

import (
	"bufio"
	"bytes"
	"fmt"
	"net"
	"net/http"
	"time"
)

const contentType = "application/x-amz-json-1.0"
const callTimeout = time.Minute

// A connection that was idle for longer is replaced, before the server can close it.
const idleMax = 10 * time.Second

// httpConnection does without http.Client, which takes more CPU time than the server does. The
// server would then get its requests one by one, and HTTP would look dearer than it is.
type httpConnection struct {
	address        string
	socket         net.Conn
	reader         *bufio.Reader
	usableUntil    time.Time
	signer         sigV4
	sent, received bytes.Buffer
}

func (connection *httpConnection) call(request request) ([]byte, error) {
	if time.Now().After(connection.usableUntil) {
		connection.reconnect()
	}
	check(connection.socket.SetDeadline(time.Now().Add(callTimeout)))
	must(connection.socket.Write(connection.signed(request)))
	response := must(http.ReadResponse(connection.reader, nil))
	connection.received.Reset()
	must(connection.received.ReadFrom(response.Body))
	connection.usableUntil = time.Now().Add(idleMax)
	if response.Close {
		connection.usableUntil = time.Time{}
	}
	if response.StatusCode != http.StatusOK {
		return nil, errorOf(connection.received.Bytes())
	}
	return connection.received.Bytes(), nil
}

func (connection *httpConnection) reconnect() {
	if connection.socket != nil {
		connection.socket.Close()
	}
	connection.socket = must(net.Dial("tcp", connection.address))
	connection.reader = bufio.NewReader(connection.socket)
}

func (connection *httpConnection) signed(request request) []byte {
	date, target := dateNow(), "DynamoDB_20120810."+request.operation
	if request.operation == "GetRecords" {
		target = "DynamoDBStreams_20120810.GetRecords"
	}
	authorization := connection.signer.authorization(connection.address, date, target, request.body)
	sent := &connection.sent
	sent.Reset()
	fmt.Fprintf(sent, "POST / HTTP/1.1\r\nHost: %s\r\nUser-Agent: stator-benchmark\r\n"+
		"Accept-Encoding: identity\r\nX-Amz-Target: %s\r\nContent-Type: %s\r\nX-Amz-Date: %s\r\n"+
		"Authorization: %s\r\nContent-Length: %d\r\n",
		connection.address, target, contentType, date, authorization, len(request.body))
	if request.invocation != "" {
		fmt.Fprintf(sent, "amz-sdk-invocation-id: %s\r\n", request.invocation)
	}
	sent.WriteString("\r\n")
	sent.Write(request.body)
	return sent.Bytes()
}

// errorOf reads the JSON of an error.
func errorOf(body []byte) error {
	for _, name := range []string{"#ThrottlingException", "#ServiceUnavailable"} {
		if bytes.Contains(body, []byte(name)) {
			return errRefused
		}
	}
	return fmt.Errorf("%.300s", body)
}
