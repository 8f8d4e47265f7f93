package linksync

import (
	"context"
	"net/http"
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

func TestUnreadableSubjectBlocksItsPromotion(t *testing.T) {
	registry := func(r schemaapi.Request, done func(schemaapi.Response, error)) {
		switch {
		case strings.HasPrefix(r.Path, "/subjects/t-value"):
			done(withoutErrorText(http.StatusForbidden, nil), nil)
		case strings.HasPrefix(r.Path, "/subjects"):
			done(schemaapi.Response{Status: http.StatusOK, Body: []byte(`["t-value"]`)}, nil)
		default:
			done(schemaapi.Response{Status: http.StatusOK, Body: []byte(`{}`)}, nil)
		}
	}
	s, c := newSchemaSync(&scope{}), &coroutine{}
	s.passes.pass = func(done func(Result)) {
		c.start(func(ctx context.Context) {
			report, _ := schemaclient.Import{From: c.client(registry, true), To: c.client(registry, false)}.Run(ctx)
			for _, f := range report.Failures {
				s.failures[f.Subject] = f
			}
		}, func() { done(Result{}) })
	}
	var own, other error
	s.run(Ends{"t": nil}, func(r Result) { own = r.Err })
	s.run(Ends{"u": nil}, func(r Result) { other = r.Err })
	if own == nil || other != nil {
		t.Errorf("its topic: %v; another: %v", own, other)
	}
}
