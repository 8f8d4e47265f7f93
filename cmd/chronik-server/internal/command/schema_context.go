package command

import (
	"cmp"
	"context"
	"fmt"

	"chronik/cmd/chronik-server/recordview"
	"chronik/protocol/schemaclient"
)

// SchemaContextOption is the option that DecoderOptions reads.
func SchemaContextOption() Option {
	return String("schema-context", "NAME", "the registry's context of the records' ids, instead of the topic's; . is the default one")
}

// DecoderOptions choose the context of schema ids: by --schema-context, the topic's config, or else fallback.
// The config is read when a record first needs it.
func (r *Run) DecoderOptions(registry *schemaclient.Client, fallback string) recordview.Options {
	known := map[string]string{}
	ofTopic := func(ctx context.Context, topic string) (string, error) {
		if _, ok := known[topic]; !ok {
			ctx, cancel := context.WithTimeout(ctx, r.Timeout)
			defer cancel()
			name, err := r.Client.Schemas.Context(ctx, topic, registry)
			if schemaclient.Unavailable(err) {
				return "", err
			}
			if err != nil {
				return "", fmt.Errorf("%w; name the context of its schemas with --schema-context (. is the default one)", err)
			}
			known[topic] = cmp.Or(name, fallback)
		}
		return known[topic], nil
	}
	return recordview.Options{Context: r.CLI.String("schema-context"), TopicContext: ofTopic}
}
