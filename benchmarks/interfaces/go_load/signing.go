package main

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"os"
	"strings"
	"time"
)

var accessKey, secret = os.Getenv("AWS_ACCESS_KEY_ID"), os.Getenv("AWS_SECRET_ACCESS_KEY")

func dateNow() string { return time.Now().UTC().Format("20060102T150405Z") }

func digestOf(data []byte) string {
	digest := sha256.Sum256(data)
	return hex.EncodeToString(digest[:])
}

func macOf(key []byte, lines ...string) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(strings.Join(lines, "\n")))
	return mac.Sum(nil)
}

func grpcSignature(method, date string, message []byte) string {
	return hex.EncodeToString(
		macOf([]byte(secret), "STATOR-HMAC-SHA256", method, date, accessKey, "", digestOf(message)))
}

// sigV4 signs the headers that boto3 signs, and keeps the day's key as SDKs do.
type sigV4 struct {
	day string
	key []byte
}

func (signer *sigV4) authorization(host, date, target string, body []byte) string {
	const headers = "content-type;host;x-amz-date;x-amz-target"
	scope := date[:8] + "/us-east-1/dynamodb/aws4_request"
	if signer.day != date[:8] {
		signer.day, signer.key = date[:8], []byte("AWS4"+secret)
		for part := range strings.SplitSeq(scope, "/") {
			signer.key = macOf(signer.key, part)
		}
	}
	canonical := "POST\n/\n\ncontent-type:" + contentType + "\nhost:" + host + "\nx-amz-date:" + date +
		"\nx-amz-target:" + target + "\n\n" + headers + "\n" + digestOf(body)
	signature := macOf(signer.key, "AWS4-HMAC-SHA256", date, scope, digestOf([]byte(canonical)))
	return "AWS4-HMAC-SHA256 Credential=" + accessKey + "/" + scope + ", SignedHeaders=" + headers +
		", Signature=" + hex.EncodeToString(signature)
}
