package admin

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"chronik/protocol/config"
	"chronik/protocol/schemaapi"
	"chronik/protocol/schemaclient"
)

// SchemaContext returns the registry's context that a topic's config names, or "". A user who may not read the config
// gets an error only if the registry has contexts to choose from.
func (c *Client) SchemaContext(ctx context.Context, topic string, registry *schemaclient.Client) (string, error) {
	configs, err := c.TopicConfigs(ctx, topic)
	if errors.Is(err, ErrNotFound) || errors.Is(err, kerr.TopicAuthorizationFailed) && hasOnlyDefaultContext(ctx, registry) {
		return "", nil
	}
	for _, x := range configs {
		if x.Name == config.ValidationContext && deref(x.Value) != "default" {
			return schemaclient.Context(deref(x.Value)), nil
		}
	}
	return "", err
}

func hasOnlyDefaultContext(ctx context.Context, registry *schemaclient.Client) bool {
	var names []string
	if err := registry.Do(ctx, "GET", "/contexts", nil, &names); err != nil {
		return schemaclient.Is(err, schemaapi.RouteNotFound)
	}
	return !slices.ContainsFunc(names, func(name string) bool { return schemaclient.Context(name) != "" })
}
