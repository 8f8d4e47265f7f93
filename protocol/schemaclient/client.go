package schemaclient

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
)

// Latest stands for a subject's highest version.
const Latest int32 = -1

// ParseVersion reads a positive number or "latest".
func ParseVersion(text string) (int32, error) {
	if strings.EqualFold(text, "latest") || text == "-1" {
		return Latest, nil
	}
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil || n < 1 {
		return 0, fmt.Errorf("invalid version %q; use a positive number or latest", text)
	}
	return int32(n), nil
}

// ParseSubjectVersion reads SUBJECT[@VERSION]. The default is Latest.
func ParseSubjectVersion(text string) (subject string, version int32, err error) {
	subject, version = text, Latest
	if at := strings.LastIndex(text, "@"); at >= 0 {
		subject = text[:at]
		version, err = ParseVersion(text[at+1:])
	}
	if subject == "" {
		err = errors.New("the subject is empty")
	}
	return subject, version, err
}

// Transport makes one request. An HTTP error status is returned as a response, not as an error.
type Transport func(context.Context, schemaapi.Request) (schemaapi.Response, error)

// Client talks to one registry. A scope is a subject, a context (":.name:"), or "" for the registry.
type Client struct{ send Transport }

// New returns a client.
func New(send Transport) *Client { return &Client{send} }

// WithTimeout returns a client that bounds each request.
func (c *Client) WithTimeout(d time.Duration) *Client {
	return New(func(ctx context.Context, r schemaapi.Request) (schemaapi.Response, error) {
		ctx, cancel := context.WithTimeout(ctx, d)
		defer cancel()
		return c.send(ctx, r)
	})
}

// Is reports whether err is a registry error with one of the given error codes or HTTP statuses.
func Is(err error, codes ...schemaapi.Code) bool {
	e, ok := errors.AsType[*schemaapi.Error](err)
	return ok && (slices.Contains(codes, e.Code) || slices.Contains(codes, schemaapi.Code(e.Code.Status())))
}

// transportError means that no registry has answered.
type transportError struct{ error }

func (e transportError) Unwrap() error { return e.error }

// Unavailable reports whether err is a failure of the registry or of authentication, rather than specific to the requested item.
func Unavailable(err error) bool {
	if e, ok := errors.AsType[*schemaapi.Error](err); ok {
		const tooManyRequests = 429
		return e.Temporary() || e.Code == schemaapi.RouteNotFound || Is(e, schemaapi.Unauthenticated, tooManyRequests)
	}
	return errors.As(err, new(transportError))
}

// MarkUnavailable wraps an error that keeps schemas from being looked up, so that Unavailable reports it.
func MarkUnavailable(err error) error { return transportError{err} }

// Do makes any request. The bodies in and out may be nil.
func (c *Client) Do(ctx context.Context, method, path string, in, out any) (err error) {
	// Servers drop empty path segments, so the request would reach another route.
	if route, _, _ := strings.Cut(path, "?"); strings.Contains(route+"/", "//") {
		return schemaapi.Errorf(schemaapi.InvalidSubject, "the subject is empty")
	}
	req := schemaapi.Request{Method: method, Path: path}
	if in != nil {
		if req.Body, err = json.Marshal(in); err != nil {
			return err
		}
	}
	if len(req.Body) > schemaapi.MaxRequest {
		return schemaapi.Errorf(schemaapi.TooLarge, "the request exceeds %d MiB", schemaapi.MaxRequest>>20)
	}
	resp, err := c.send(ctx, req)
	if err != nil {
		return transportError{err}
	}
	if refusal := resp.Err(); refusal != nil {
		return refusal
	}
	if out != nil && (!utf8.Valid(resp.Body) || json.Unmarshal(resp.Body, out) != nil) {
		return transportError{fmt.Errorf("unexpected response to %s %s; check the registry's URL", method, path)}
	}
	return nil
}

func get[T any](ctx context.Context, c *Client, format string, args ...any) (out T, err error) {
	err = c.Do(ctx, "GET", fmt.Sprintf(format, args...), nil, &out)
	return out, err
}

// SubjectPath returns the path of a route, such as "/mode/", for a subject.
func SubjectPath(route, subject string) string { return route + escape(subject) }

func escape(segment string) string {
	if strings.Trim(segment, ".") == "" {
		return strings.ReplaceAll(segment, ".", "%2E")
	}
	return strings.ReplaceAll(url.QueryEscape(segment), "+", "%20")
}

// versionPath returns the path of a version, or of the subject's list of versions if version is 0.
func versionPath(subject string, version int32) string {
	path := "/subjects/" + escape(subject) + "/versions"
	switch version {
	case 0:
		return path
	case Latest:
		return path + "/latest"
	}
	return fmt.Sprint(path, "/", version)
}

// Subjects returns the sorted subjects whose full name has a prefix.
func (c *Client) Subjects(ctx context.Context, prefix string, deleted bool) ([]string, error) {
	// Registries differ in what subjectPrefix means, and some ignore it.
	all, err := get[[]string](ctx, c, "/subjects?deleted=%t", deleted)
	if Is(err, schemaapi.TooLarge) {
		all, err = c.subjectPages(ctx, deleted)
	}
	all = slices.DeleteFunc(all, func(s string) bool { return !strings.HasPrefix(s, prefix) })
	slices.Sort(all)
	return append([]string{}, slices.Compact(all)...), err
}

func (c *Client) subjectPages(ctx context.Context, deleted bool) (all []string, err error) {
	const size, most = 5000, 5_000_000
	for len(all) < most {
		page, err := get[[]string](ctx, c, "/subjects?deleted=%t&offset=%d&limit=%d", deleted, len(all), size)
		all = append(all, page...)
		if err != nil || len(page) < size {
			return all, err
		}
	}
	return nil, fmt.Errorf("the registry has more than %d subjects", most)
}

// Versions returns a subject's versions in ascending order.
func (c *Client) Versions(ctx context.Context, subject string, deleted bool) ([]int32, error) {
	all, err := get[[]int32](ctx, c, "%s?deleted=%t", versionPath(subject, 0), deleted)
	slices.Sort(all)
	return all, err
}

func (c *Client) getSchema(ctx context.Context, format string, args ...any) (schemaapi.Schema, error) {
	s, err := get[schemaapi.Schema](ctx, c, format, args...)
	if err == nil && s.Text == "" {
		err = transportError{errors.New("the response has no schema; check the registry's URL")}
	}
	s.Type = cmp.Or(s.Type, schema.Avro)
	return s, err
}

// Version returns one version, which may be soft-deleted if deleted is set.
func (c *Client) Version(ctx context.Context, subject string, version int32, deleted bool) (schemaapi.Schema, error) {
	s, err := c.getSchema(ctx, "%s?deleted=%t", versionPath(subject, cmp.Or(version, Latest)), deleted)
	s.Subject = subject
	return s, err
}

// Context returns the scope of a context that is written as name, .name or :.name:.
func Context(name string) string {
	scope, _ := schemaapi.SplitSubject(":." + strings.TrimPrefix(strings.Trim(name, ":"), "."))
	return scope
}

func inContext(scope string) string {
	if scope == "" {
		return ""
	}
	return "/contexts/" + escape(strings.Trim(scope, ":"))
}

// ByID returns a schema of a context. Its Subject is that context, in which its references resolve.
func (c *Client) ByID(ctx context.Context, scope string, id int32) (schemaapi.Schema, error) {
	s, err := c.getSchema(ctx, "%s/schemas/ids/%d", inContext(scope), id)
	s.Subject = scope
	s.Version = 0
	s.ID = id
	return s, err
}

// ContextOf returns the context in which a deserializer finds an id when it passes an unqualified subject.
func (c *Client) ContextOf(ctx context.Context, subject string, id int32) (scope string, err error) {
	uses, err := get[[]schemaapi.SubjectVersion](ctx, c, "/schemas/ids/%d/versions?deleted=true&subject=%s", id, escape(subject))
	if Unavailable(err) && !Is(err, schemaapi.RouteNotFound) { // a registry without the route has no contexts
		return "", err
	}
	for _, use := range uses {
		if scope, name := schemaapi.SplitSubject(use.Subject); name == subject {
			return scope, nil
		}
	}
	return "", nil
}

// ByGUID is like ByID, for a schema of any context. Only one with references gets a Subject.
func (c *Client) ByGUID(ctx context.Context, guid schema.GUID) (schemaapi.Schema, error) {
	s, err := c.getSchema(ctx, "/schemas/guids/%v", guid)
	s.Subject = ""
	s.Version = 0
	s.GUID = guid.String()
	if err != nil || len(s.References) == 0 {
		return s, err
	}
	ids, err := get[[]schemaapi.ContextID](ctx, c, "/schemas/guids/%v/ids", guid)
	if len(ids) > 0 {
		s.Subject = Context(ids[0].Context)
	}
	return s, err
}

// Uses returns the live subject versions that use a schema id.
func (c *Client) Uses(ctx context.Context, scope string, id int32) ([]schemaapi.SubjectVersion, error) {
	return get[[]schemaapi.SubjectVersion](ctx, c, "%s/schemas/ids/%d/versions", inContext(scope), id)
}

// ReferencedBy returns the ids of the schemas that refer to a version.
func (c *Client) ReferencedBy(ctx context.Context, subject string, version int32) ([]int32, error) {
	return get[[]int32](ctx, c, "%s/referencedby", versionPath(subject, version))
}

// Register registers d under a subject unless it is already there, and returns its version.
func (c *Client) Register(ctx context.Context, subject string, d schema.Definition, normalize bool) (s schemaapi.Schema, err error) {
	query := fmt.Sprint("?normalize=", normalize)
	err = c.Do(ctx, "POST", versionPath(subject, 0)+query, d, &s)
	if err == nil && s.Version == 0 { // older registries return only the id
		err = c.Do(ctx, "POST", "/subjects/"+escape(subject)+query, d, &s)
	}
	s.Subject, s.Type = subject, cmp.Or(s.Type, schema.Avro)
	return s, err
}

// Check compares a schema with one version or, if version is 0, with those that the subject's level covers.
func (c *Client) Check(ctx context.Context, subject string, version int32, d schema.Definition) (v schemaapi.Verdict, err error) {
	err = c.Do(ctx, "POST", "/compatibility"+versionPath(subject, version)+"?verbose=true", d, &v)
	return v, err
}

// Delete deletes one version, or all if version is 0. Only soft-deleted ones can be deleted permanently.
func (c *Client) Delete(ctx context.Context, subject string, version int32, permanent bool) (deleted []int32, err error) {
	query := fmt.Sprint("?permanent=", permanent)
	if version == 0 {
		err = c.Do(ctx, "DELETE", "/subjects/"+escape(subject)+query, nil, &deleted)
		return deleted, err
	}
	if err := c.Do(ctx, "DELETE", versionPath(subject, version)+query, nil, &version); err != nil {
		return nil, err
	}
	return []int32{version}, nil
}

// Resolver fetches the references of a schema in a subject or context.
func (c *Client) Resolver(ctx context.Context, scope string) schema.Resolver {
	home, _ := schemaapi.SplitSubject(scope)
	return func(ref schema.Reference) (schema.Definition, error) {
		s, err := c.Version(ctx, schemaapi.Qualify(home, ref.Subject), ref.Version, ref.Version != Latest)
		own, _ := schemaapi.SplitSubject(s.Subject)
		for i, inner := range s.References {
			if own != home && !strings.HasPrefix(inner.Subject, ":.") {
				s.References[i].Subject = cmp.Or(own, ":.:") + inner.Subject
			}
		}
		return s.Definition, err
	}
}

// Parse parses a registered schema with its references.
func (c *Client) Parse(ctx context.Context, s schemaapi.Schema) (*schema.Schema, error) {
	return schema.ParseLax(s.Definition, c.Resolver(ctx, s.Subject))
}
