package recordview

import (
	"cmp"
	"context"
	"strings"

	"chronik/protocol/config"
	"chronik/protocol/schemaapi"
	"chronik/protocol/schemaclient"
)

// namedContext returns the schema context that the user or the topic's config names, if either does.
func (d *Decoder) namedContext(ctx context.Context, topic string) (scope string, named bool, err error) {
	name := d.options.Context
	if name == "default" { // as in the topic's config
		return "", true, nil
	}
	if name == "" && d.options.TopicContext != nil {
		if name, err = d.options.TopicContext(ctx, topic); err != nil {
			return "", false, schemaclient.MarkUnavailable(err) // not the record's fault
		}
	}
	return schemaclient.Context(name), name != "", nil
}

// ContextOf returns the schema context in which to look up an id from a topic's keys or values. Each context has its own ids.
func (d *Decoder) ContextOf(ctx context.Context, topic string, p Part, id int32) (string, error) {
	if scope, named, err := d.namedContext(ctx, topic); named || err != nil {
		return scope, err
	}
	return d.registry.ContextOf(ctx, topic+"-"+p.String(), id)
}

// EncoderFor is NewEncoder for a subject in the topic's context. It refuses a schema whose id d would resolve to
// another schema, or to none.
func (d *Decoder) EncoderFor(ctx context.Context, topic string, p Part, subject string, version int32, message string,
) (*Encoder, error) {
	scope, _, err := d.namedContext(ctx, topic)
	if err != nil {
		return nil, err
	}
	subject = schemaapi.Qualify(scope, subject)
	e, err := NewEncoder(ctx, d.registry, subject, version, message)
	if err != nil {
		return nil, err
	}
	read, err := d.ContextOf(ctx, topic, p, e.Schema.ID)
	if err != nil {
		return nil, err
	}
	if written, _ := schemaapi.SplitSubject(subject); written != read {
		return nil, invalid("subject %q is not in the context %q, where this topic's readers look up id %d; choose a subject there, "+
			"or set the topic's %s", subject, cmp.Or(strings.Trim(read, ":"), "default"), e.Schema.ID, config.ValidationContext)
	}
	return e, nil
}
