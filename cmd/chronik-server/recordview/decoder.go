package recordview

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
	"chronik/protocol/schemaclient"
)

const (
	// retryAfter is how long a failed look-up is remembered.
	retryAfter    = 10 * time.Second
	entryOverhead = 512
)

// Options configure a Decoder.
type Options struct {
	// Context is the registry's context as the user has named it; "." is the default one. It overrides TopicContext.
	Context string
	// TopicContext returns the context in a topic's config, or "". It may be nil.
	TopicContext func(ctx context.Context, topic string) (string, error)

	CacheBytes int           // 0 means 8 MiB
	MaxBytes   int           // of the JSON of one key or value; 0 means 16 MiB
	Budget     int           // of an expression for one record, in bytes read; 0 means 128 MiB
	Timeout    time.Duration // of a schema's look-up; 0 means 5 seconds
}

// Decoder looks up and caches the schemas of records. It must not be shared between goroutines, or between users, since
// the cache reflects one user's rights.
type Decoder struct {
	registry *schemaclient.Client
	options  Options
	cache    map[schemaKey]entry
	size     int   // of the cache: at most CacheBytes, or one entry
	outage   entry // last registry outage; uncached look-ups fail fast until it expires
}

type schemaKey struct {
	id   int32
	guid schema.GUID
	// These choose the context of an id.
	topic string
	part  Part
}

func (k schemaKey) String() string {
	if k.id > 0 {
		return fmt.Sprint("schema ", k.id)
	}
	return "schema " + k.guid.String()
}

type entry struct {
	schema  *schema.Schema
	err     error
	expires time.Time // when a cached err expires
	size    int
}

// NewDecoder returns a Decoder, which asks the registry only when a record needs it.
func NewDecoder(registry *schemaclient.Client, o Options) *Decoder {
	o.CacheBytes = cmp.Or(o.CacheBytes, 8<<20)
	o.MaxBytes = cmp.Or(o.MaxBytes, 16<<20)
	o.Timeout = cmp.Or(o.Timeout, 5*time.Second)
	return &Decoder{registry: registry, options: o, cache: map[schemaKey]entry{}}
}

func (d *Decoder) lookUp(ctx context.Context, k schemaKey) (*schema.Schema, error) {
	e := d.cache[k]
	switch {
	case e.schema != nil || time.Now().Before(e.expires):
		return e.schema, e.err
	case time.Now().Before(d.outage.expires):
		return nil, d.outage.err
	}
	s, err := d.fetch(ctx, k)
	e = entry{schema: s, expires: time.Now().Add(retryAfter), size: entryOverhead}
	switch {
	case err == nil:
		e.size += s.Memory()
	case schemaclient.Unavailable(err):
		e.err = fmt.Errorf("cannot fetch schemas: %w", err)
		d.outage = e
		return nil, e.err
	case schemaclient.Is(err, schemaapi.SchemaNotFound):
		e.err = errors.New(k.String() + " is not in the registry, or you may not read it")
	default:
		e.err = fmt.Errorf("%v: %.400s", k, err)
	}
	d.store(k, e)
	return e.schema, e.err
}

func (d *Decoder) fetch(ctx context.Context, k schemaKey) (_ *schema.Schema, err error) {
	ctx, cancel := context.WithTimeout(ctx, d.options.Timeout)
	defer cancel()
	var s schemaapi.Schema
	if k.id > 0 {
		var scope string
		scope, err = d.ContextOf(ctx, k.topic, k.part, k.id)
		if err == nil {
			s, err = d.registry.ByID(ctx, scope, k.id)
		}
	} else {
		s, err = d.registry.ByGUID(ctx, k.guid)
	}
	if err != nil {
		return nil, err
	}
	return d.registry.Parse(ctx, s)
}

// store caches an entry. It evicts at random, which keeps some hits even if records cycle through more schemas than fit.
func (d *Decoder) store(k schemaKey, e entry) {
	d.size += e.size - d.cache[k].size
	d.cache[k] = e
	for other, old := range d.cache {
		if d.size <= d.options.CacheBytes {
			break
		}
		if other != k {
			d.size -= old.size
			delete(d.cache, other)
		}
	}
}
