package schemaclient

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"chronik/protocol/schemaapi"
)

func settingPath(setting, scope string) string {
	return strings.TrimSuffix("/"+setting+"/"+escape(scope), "/")
}

// Config returns the config that applies to a scope.
func (c *Client) Config(ctx context.Context, scope string) (schemaapi.Config, error) {
	return get[schemaapi.Config](ctx, c, "%s?defaultToGlobal=true", settingPath("config", scope))
}

// OwnConfig returns the config set on the scope itself, or the zero Config if the scope inherits its config.
func (c *Client) OwnConfig(ctx context.Context, scope string) (schemaapi.Config, error) {
	config, err := get[schemaapi.Config](ctx, c, "%s", settingPath("config", scope))
	return config, unlessUnset(err)
}

// SetConfig changes the fields that are not empty.
func (c *Client) SetConfig(ctx context.Context, scope string, config schemaapi.Config) error {
	config.Compatibility, config.Level = cmp.Or(config.Compatibility, config.Level), ""
	return c.Do(ctx, "PUT", settingPath("config", scope), config, nil)
}

// DeleteConfig makes a scope inherit its config.
func (c *Client) DeleteConfig(ctx context.Context, scope string) error {
	return unlessUnset(c.Do(ctx, "DELETE", settingPath("config", scope), nil, nil))
}

// Mode returns the mode that applies to a scope.
func (c *Client) Mode(ctx context.Context, scope string) (schemaapi.Mode, error) {
	m, err := get[schemaapi.ModeSetting](ctx, c, "%s?defaultToGlobal=true", settingPath("mode", scope))
	return m.Mode, err
}

// OwnMode returns the mode set on the scope itself, or "" if the scope inherits its mode.
func (c *Client) OwnMode(ctx context.Context, scope string) (schemaapi.Mode, error) {
	m, err := get[schemaapi.ModeSetting](ctx, c, "%s", settingPath("mode", scope))
	return m.Mode, unlessUnset(err)
}

// SetMode changes a mode. Where schemas exist, IMPORT needs force.
func (c *Client) SetMode(ctx context.Context, scope string, mode schemaapi.Mode, force bool) error {
	return c.Do(ctx, "PUT", fmt.Sprint(settingPath("mode", scope), "?force=", force), schemaapi.ModeSetting{Mode: mode}, nil)
}

// DeleteMode makes a scope inherit its mode.
func (c *Client) DeleteMode(ctx context.Context, scope string) error {
	return unlessUnset(c.Do(ctx, "DELETE", settingPath("mode", scope), nil, nil))
}

func unlessUnset(err error) error {
	if Is(err, schemaapi.SubjectNotFound, schemaapi.ConfigNotFound, schemaapi.ModeNotFound) {
		return nil
	}
	return err
}
