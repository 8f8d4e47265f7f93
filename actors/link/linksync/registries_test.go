package linksync

import (
	"context"
	"strings"
	"testing"

	"chronik/protocol/schemaapi"
	"chronik/protocol/schemaclient"
)

func TestRegistryErrorsQuoteNoResponse(t *testing.T) {
	for status, body := range map[int]string{200: "private", 302: "private", 404: `{"error_code":40401,"message":"private"}`} {
		_, err := schemaclient.New(func(context.Context, schemaapi.Request) (schemaapi.Response, error) {
			return withoutErrorText(status, []byte(body)), nil
		}).Subjects(t.Context(), "", true)
		if err == nil || strings.Contains(err.Error(), "private") || schemaclient.Is(err, schemaapi.SubjectNotFound) != (status == 404) {
			t.Errorf("status %d: %v", status, err)
		}
	}
}
