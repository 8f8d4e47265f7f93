package linksync

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"chronik/actors/link/checklist"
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
	var items checklist.List
	s.final(func(r Result) { items = r.Items })
	open := func(topic string) int { return len(items.For(func(t string) bool { return t == topic }).Open(nil)) }
	if open("t") != 1 || open("u") != 0 {
		t.Errorf("%+v", items)
	}
}

func TestThrottledListingIsNotReplacedByMoreRequests(t *testing.T) {
	var paths []string
	var err error
	readCatalog(func(r schemaapi.Request, done func(schemaapi.Response, error)) {
		paths = append(paths, r.Path)
		if len(paths) == 1 {
			done(schemaapi.Response{Status: http.StatusOK, Body: []byte(`["a","b"]`)}, nil)
		} else {
			done(withoutErrorText(http.StatusTooManyRequests, nil), nil)
		}
	}, 1, func(_ catalog, e error) { err = e })
	if err == nil || len(paths) != 2 {
		t.Errorf("%v after %q", err, paths)
	}
}
