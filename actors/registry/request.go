package registry

import (
	"bytes"
	"cmp"
	"encoding/json"
	"net/url"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"chronik/protocol/schemaapi"
)

const (
	maxPath    = 8 << 10
	maxSubject = 512 // bytes, with its context
)

// request is a parsed schemaapi.Request with its matching route.
type request struct {
	*route
	// subject is the qualified {subject} or {scope}. Without either, it is the context of the path.
	subject, context string
	inContext        bool // the path begins with /contexts
	arg              string
	query            url.Values
	body             []byte

	offset, limit int // see page
}

var flags = []string{"normalize", "deleted", "deletedOnly", "permanent", "verbose", "force", "defaultToGlobal", "latestOnly"}

func parseRequest(in schemaapi.Request) (*request, error) {
	if len(in.Body) > schemaapi.MaxRequest {
		return nil, ErrRequestTooLarge
	}
	if len(in.Path) > maxPath || !utf8.ValidString(in.Path) {
		return nil, schemaapi.Errorf(schemaapi.BadRequest, "the URL must be UTF-8 of at most %d bytes", maxPath)
	}
	path, query, _ := strings.Cut(in.Path, "?")
	r := &request{body: in.Body}
	if err := r.parseQuery(query); err != nil {
		return nil, err
	}
	segments := strings.Split(strings.Trim(path, "/"), "/")
	for i, escaped := range segments {
		var err error
		if segments[i], err = url.PathUnescape(escaped); err != nil {
			return nil, schemaapi.Errorf(schemaapi.BadRequest, "invalid path: %v", err)
		}
	}
	if len(segments) > 2 && segments[0] == "contexts" {
		name := strings.TrimPrefix(strings.Trim(segments[1], ":"), ".")
		if strings.Contains(name, ":") {
			return nil, schemaapi.Errorf(schemaapi.InvalidSubject, "invalid context %.100q: it has a colon", name)
		}
		r.context = contextOf(":." + name)
		r.inContext = true
		segments = segments[2:]
	}
	code := schemaapi.RouteNotFound
	for i := range routes {
		subject, arg, ok := match(routes[i].pattern, segments)
		if ok && routes[i].method == in.Method {
			r.route, r.arg = &routes[i], arg
			return r, r.setSubject(subject)
		} else if ok {
			code = schemaapi.MethodNotAllowed
		}
	}
	return nil, schemaapi.Errorf(code, "the schema registry has no route %.10s %.200s", in.Method, path)
}

func match(pattern string, segments []string) (subject, arg string, ok bool) {
	for want := range strings.SplitSeq(pattern, "/") {
		if len(segments) == 0 || (segments[0] == "" && want != "") {
			return "", "", false
		}
		switch want {
		case "{rest}":
			return subject, arg, true
		case "{subject}", "{scope}":
			subject = segments[0]
		case "{arg}":
			arg = segments[0]
		case segments[0]:
		default:
			return "", "", false
		}
		segments = segments[1:]
	}
	return subject, arg, len(segments) == 0
}

func (r *request) setSubject(given string) error {
	r.subject = strings.Clone(schemaapi.Qualify(r.context, given)) // rows must not keep the URL alive
	r.context = contextOf(r.subject)
	_, name := schemaapi.SplitSubject(given)
	why := ""
	switch {
	case len(r.subject) > maxSubject:
		why = "it exceeds " + strconv.Itoa(maxSubject) + " bytes"
	case !utf8.ValidString(r.subject) || strings.ContainsFunc(r.subject, unicode.IsControl):
		why = "it must be UTF-8 without control characters"
	case name == "" && strings.Contains(r.pattern, "{subject}"):
		why = "a name must follow the context"
	case name == "__GLOBAL" || name == "__EMPTY" || strings.HasPrefix(name, ":.") || strings.HasPrefix(name, schemaapi.AllContexts):
		why = "the name is reserved"
	default:
		return nil
	}
	return schemaapi.Errorf(schemaapi.InvalidSubject, "invalid subject %.100q: %s", r.subject, why)
}

// namesSubject is false for requests about a context or the whole registry.
func (r *request) namesSubject() bool { return r.subject != r.context }

// parseQuery parses and validates the URL's query string. It ignores unknown parameters, which newer clients send.
func (r *request) parseQuery(query string) (err error) {
	if r.query, err = url.ParseQuery(query); err != nil {
		return schemaapi.Errorf(schemaapi.BadRequest, "invalid query: %v", err)
	}
	for _, name := range flags {
		if v := r.query.Get(name); v != "" && !r.flag(name) && !strings.EqualFold(v, "false") {
			return schemaapi.Errorf(schemaapi.BadRequest, "invalid %s=%.20q; use true or false", name, v)
		}
	}
	r.offset, err = strconv.Atoi(cmp.Or(r.query.Get("offset"), "0"))
	if err == nil {
		r.limit, err = strconv.Atoi(cmp.Or(r.query.Get("limit"), "-1"))
	}
	if err != nil || r.offset < 0 {
		return schemaapi.Errorf(schemaapi.BadRequest, "offset and limit must be integers, and offset at least 0")
	}
	return nil
}

func (r *request) flag(name string) bool { return strings.EqualFold(r.query.Get(name), "true") }

func (r *request) decode(into any) error {
	if !utf8.Valid(r.body) { // encoding/json would replace the bytes
		return schemaapi.Errorf(schemaapi.BadRequest, "the request body is not valid UTF-8")
	}
	if err := json.Unmarshal(bytes.TrimPrefix(r.body, []byte("\ufeff")), into); err != nil {
		return schemaapi.Errorf(schemaapi.BadRequest, "invalid request body: %.300s", err)
	}
	return nil
}

// page applies offset and limit. The result is never nil. As in Confluent's registry, 0 means no limit.
func page[T any](r *request, all []T) []T {
	all = all[min(r.offset, len(all)):]
	if r.limit > 0 {
		all = all[:min(r.limit, len(all))]
	}
	return append([]T{}, all...)
}
