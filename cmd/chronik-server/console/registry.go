package console

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/chronik-server/credentials"
	"chronik/protocol/acl"
	"chronik/protocol/config"
	"chronik/protocol/schemaapi"
	"chronik/protocol/schemaclient"
)

// OutsideRegistry returns the client for Options.Registry, without contacting the registry.
func OutsideRegistry(s *config.Settings) (*schemaclient.Client, error) {
	if (s.ConsoleRegistry == "" && s.ConsoleRegistryConfig == "") || s.Console == config.ConsoleOff {
		return nil, nil
	}
	address, err := credentials.ForRegistry(s.ConsoleRegistryConfig, "")
	if err != nil {
		return nil, fmt.Errorf("--console-registry-config: %w", err)
	}
	address.URL = cmp.Or(s.ConsoleRegistry, address.URL)
	client, err := admin.OutsideRegistry(admin.RegistryAddress(address))
	if err != nil {
		return nil, fmt.Errorf("--console-registry: %w", err)
	}
	return client, nil
}

// registry returns the schema registry as the user may see it.
func (c *call) registry() *schemaclient.Client {
	s := c.console
	if s.Registry == nil {
		return c.admin.Schemas.Registry().WithTimeout(partTimeout)
	}
	g := registryGuard{registry: s.Registry, health: s.registryHealth, checkLogin: c.checkLogin}
	if access, user := &s.Node.Config().Access, c.session.principal(); access.Authorize && !access.Policy.Super(user) {
		browser, _ := netip.ParseAddrPort(c.r.RemoteAddr)
		im := s.Node.View.Image()
		rules, policy := im.Rules().ACLs, c.policy(im)
		g.stale = !s.Node.View.Fresh(s.Node.Env.Clock.Monotonic(), access.MaxStaleness)
		g.hidden = func(subject string) bool {
			return !policy.Decide(rules, acl.Request{Principal: user, Host: canonicalAddr(browser.Addr()).String(),
				Operation: acl.Describe, Resource: acl.Topic, Name: schemaapi.TopicOf(subject)}).Allowed
		}
	}
	return schemaclient.New(g.send).WithTimeout(partTimeout)
}

// registryGuard applies the access rules of the cluster's registry to an outside one, which sees only the operator's
// credentials. It only reads.
type registryGuard struct {
	registry   *schemaclient.Client
	health     *dependency
	checkLogin func() error
	hidden     func(subject string) bool // nil if the user may see all
	stale      bool                      // whether this node's ACLs are too stale to trust
}

func (g registryGuard) send(ctx context.Context, r schemaapi.Request) (schemaapi.Response, error) {
	if r.Method != http.MethodGet {
		panic("BUG: the console changes an outside registry")
	}
	if g.stale {
		return schemaapi.Response{}, errors.New("this node cannot refresh its ACLs; try another node")
	}
	// A session outlasts a restart that removes its user from the listener's configuration.
	if err := g.checkLogin(); err != nil {
		return schemaapi.Response{}, err
	}
	body, err := g.read(ctx, r.Path)
	if refusal, ok := errors.AsType[*schemaapi.Error](err); ok {
		return refusal.Response(), nil
	}
	return schemaapi.Response{Status: http.StatusOK, Body: body}, err
}

func (g registryGuard) get(ctx context.Context, path string, out any) error {
	const step = "request to its schema registry"
	err := g.registry.Do(ctx, http.MethodGet, path, nil, out)
	if !schemaclient.Unavailable(err) {
		g.health.report(step, nil)
	} else if !errors.Is(ctx.Err(), context.Canceled) {
		g.health.report(step, err)
	}
	return err
}

func (g registryGuard) read(ctx context.Context, path string) (body json.RawMessage, err error) {
	route, _, _ := strings.Cut(path, "?")
	parts := strings.Split(route, "/")[1:]
	if len(parts) > 2 && parts[0] == "contexts" {
		parts = parts[2:]
	}
	shape := strings.Join(parts, "/")
	switch byID := strings.HasPrefix(shape, "schemas/ids/"); {
	case g.hidden == nil, shape == "config":
	case strings.HasPrefix(shape, "schemas/guids/"): // a hash, known only from the schema or one of its records
	case shape == "subjects":
		var all []string
		if err := g.get(ctx, path, &all); err != nil {
			return nil, err
		}
		return json.Marshal(slices.DeleteFunc(all, g.hidden))
	case byID && parts[len(parts)-1] == "versions":
		uses, err := g.uses(ctx, path)
		if err != nil {
			return nil, err
		}
		return json.Marshal(uses)
	case byID:
		if uses, err := g.uses(ctx, route+"/versions?deleted=true"); err != nil || len(uses) == 0 {
			return nil, cmp.Or[error](err, schemaapi.Errorf(schemaapi.SchemaNotFound, "schema %s not found", parts[2]))
		}
	case strings.HasPrefix(shape, "subjects/"), strings.HasPrefix(shape, "config/"):
		if subject, err := url.PathUnescape(parts[1]); err != nil || g.hidden(subject) || strings.Contains(subject, "/..") {
			return nil, schemaapi.Errorf(schemaapi.Forbidden, "subject %q needs Describe on topic %q", subject,
				schemaapi.TopicOf(subject))
		}
	default:
		return nil, schemaapi.Errorf(schemaapi.Forbidden, "the console does not read %s", route)
	}
	err = g.get(ctx, path, &body)
	return body, err
}

func (g registryGuard) uses(ctx context.Context, path string) (all []schemaapi.SubjectVersion, err error) {
	err = g.get(ctx, path, &all)
	return slices.DeleteFunc(all, func(u schemaapi.SubjectVersion) bool { return g.hidden(u.Subject) }), err
}

// registryStatus maps a registry error to an HTTP status. It never returns 401, which would end the user's session for
// a fault in the operator's credentials.
func registryStatus(e *schemaapi.Error) int {
	switch status := e.Code.Status(); {
	case schemaclient.Unavailable(e):
		return http.StatusServiceUnavailable
	case status == http.StatusForbidden, status == http.StatusNotFound:
		return status
	}
	return http.StatusBadRequest
}
