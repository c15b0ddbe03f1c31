package main

import (
	"context"
	"os"
	"strings"
)

// Token is a credentials.PerRPCCredentials. It reads File for each call: the kubelet renews it.
type Token struct {
	File, Role string
}

func (token Token) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	text, err := os.ReadFile(token.File)
	if err != nil {
		return nil, err
	}
	return map[string]string{
		"authorization": "Bearer " + strings.TrimSpace(string(text)),
		"x-stator-role": token.Role,
	}, nil
}

func (Token) RequireTransportSecurity() bool { return true }
