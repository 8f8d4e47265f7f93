//go:build e2e

package admin

import (
	"context"
	"errors"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/protocol/schemaapi"
	"chronik/protocol/schemaclient"
)

func TestUnreachableRegistryIsNotAMissingACL(t *testing.T) {
	registry := schemaclient.New(func(context.Context, schemaapi.Request) (schemaapi.Response, error) {
		return schemaapi.Response{}, syscall.ECONNREFUSED
	})
	if err := requireDefaultContext(t.Context(), registry, kerr.TopicAuthorizationFailed); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("got %v, want the registry's error", err)
	}
}
