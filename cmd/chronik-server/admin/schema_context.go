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

// Context returns the registry's context that a topic's config names, or "". A user who may not read the config
// gets an error only if the registry has contexts to choose from.
func (svc *SchemaService) Context(ctx context.Context, topic string, registry *schemaclient.Client) (string, error) {
	configs, err := svc.client.Configs.ofTopicIfAllowed(ctx, topic)
	if errors.Is(err, ErrNotFound) {
		return "", nil
	}
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return "", requireDefaultContext(ctx, registry, err)
	}
	for _, x := range configs {
		if x.Name == config.ValidationContext && deref(x.Value) != "default" {
			return schemaclient.Context(deref(x.Value)), nil
		}
	}
	return "", err
}

// requireDefaultContext returns denied if the registry may have other contexts, or its own error if it is unavailable.
func requireDefaultContext(ctx context.Context, registry *schemaclient.Client, denied error) error {
	var names []string
	switch err := registry.Do(ctx, "GET", "/contexts", nil, &names); {
	case schemaclient.Is(err, schemaapi.RouteNotFound):
	case schemaclient.Unavailable(err):
		return err
	case err != nil || slices.ContainsFunc(names, func(name string) bool { return schemaclient.Context(name) != "" }):
		return denied
	}
	return nil
}
