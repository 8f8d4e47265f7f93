package table

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"chronik/actors/ask"
	"chronik/actors/cluster"
	"chronik/actors/env"
	"chronik/actors/node/health"
	"chronik/actors/objectstore"
	"chronik/protocol/config"
	"chronik/protocol/iceberg"
	"chronik/protocol/sasl"
)

// maxPublishing is how many tables a node commits to the outside catalog at a time.
const maxPublishing = 4

// publication is how far the outside catalog has a table. No round waits for it.
type publication struct {
	of      string // the metadata file that it has
	running bool
	// certain says that this node knows the outside table's snapshot: it has had an answer, and lost none since.
	certain bool
	retry   ask.Backoff
	timer   ask.Handle
	// snapshot is the outside table's current one, as of a generation. The next commit records it.
	snapshot, generation int64
}

// kept returns the snapshot that must not expire, or 0.
func (c *coordinator) kept(d *duty, t *cluster.Table) int64 {
	switch p := &d.publication; {
	case c.node.Config().TableCatalog.URI == "":
		return 0
	case p.snapshot != 0 && p.generation == t.Generation:
		return p.snapshot
	}
	return t.Published
}

// mayExpire reports whether snapshots other than the kept one may expire by their age.
func (c *coordinator) mayExpire(d *duty) bool {
	return c.node.Config().TableCatalog.URI == "" || d.publication.certain
}

// publish brings the outside catalog up to date, if there is one.
func (c *coordinator) publish(d *duty) {
	p, im := &d.publication, c.image()
	t, topic, settings := im.Tables[d.id], im.Stored(d.id), c.node.Config().TableCatalog
	if settings.URI == "" || d.ended || p.running || p.timer.Pending() {
		return
	}
	if t == nil || t.Version == 0 || topic == nil || t.Metadata == p.of {
		c.node.Health.Conditions.Clear(health.TableUnpublished, d.subject)
		return
	}
	p.running = true
	c.publishing.acquire(c.now(), func() {
		catalog, snapshot := &outsideCatalog{env: c.node.Env, settings: settings, token: c.token}, c.kept(d, t)
		c.job(func(ctx context.Context) error {
			if err := c.objects.Admit(ctx, objectstore.OpPut, t.Dir()); err != nil { // a fenced copy writes nothing
				return err
			}
			catalog.ctx = ctx
			opened, err := iceberg.Open(c.directory(ctx, t), t.Metadata)
			if err == nil {
				snapshot, err = opened.Publish(catalog, settings.Warehouse, settings.Namespace, topic.Name, snapshot)
			}
			return err
		}, func(err error) {
			p.running, c.token = false, catalog.token
			p.certain = err == nil || p.certain && !catalog.wrote
			if err == nil {
				p.of, p.snapshot, p.generation = t.Metadata, snapshot, t.Generation
				d.checkAt = min(d.checkAt, c.now()+d.inputs.config.SnapshotRetention()) // the previous one may expire now
				c.schedule(d)
			}
			c.published(d, t, err)
			c.publishing.release()
		})
	})
}

func (c *coordinator) published(d *duty, t *cluster.Table, err error) {
	p := &d.publication
	if err == nil || d.ended {
		p.retry.Reset()
		c.node.Health.Conditions.Clear(health.TableUnpublished, d.subject)
		c.publish(d)
		return
	}
	c.failures.Inc()
	pause, foreign := p.retry.Next(firstRetry, lastRetry), errors.Is(err, iceberg.ErrForeign)
	p.timer = c.box.After(pause, func() { c.publish(d) })
	if pause < stalledAfter/2 && !foreign {
		return
	}
	condition := health.Condition{Subject: d.subject, Advice: "check the catalog and the settings iceberg.catalog.*",
		Problem: fmt.Sprintf("the outside catalog lacks the newest version of the table of %s: %v", d.subject, err)}
	const replace = "drop the table in that catalog, without purging its files; it is then registered again"
	if foreign {
		condition.Advice = replace
	} else if t.Generation > 0 && c.kept(d, t) == 0 { // the catalog cannot load the dropped table, whose files are gone
		condition.Advice += "; if it still has the table from before `table drop`, " + replace
	}
	if c.node.Health.Conditions.Raise(health.TableUnpublished, condition) {
		c.node.Env.Log.Warn("cannot commit table to the outside catalog; will retry", "topic", d.subject, "error", err)
	}
}

// outsideCatalog implements iceberg.Catalog for one job.
type outsideCatalog struct {
	ctx      context.Context
	env      *env.Env
	settings config.TableCatalog
	token    string // from the last login
	wrote    bool   // a request may have changed the table
}

// Do logs in when it has no token, or when that is refused.
func (o *outsideCatalog) Do(method, path string, body []byte) (status int, response []byte, err error) {
	o.wrote = o.wrote || method != http.MethodGet
	for fresh := false; ; o.token = "" {
		if o.token == "" && o.settings.Credential != "" {
			if err := o.logIn(); err != nil {
				return 0, nil, err
			}
			fresh = true
		}
		r, err := o.exchange(method, o.settings.URI+path, "application/json", cmp.Or(o.token, o.settings.Token), body)
		const tokenExpired = 419 // Iceberg's own status
		if refused := r.Status == http.StatusUnauthorized || r.Status == tokenExpired; !refused || fresh || o.token == "" {
			return r.Status, r.Body, err
		}
	}
}

func (o *outsideCatalog) logIn() error {
	form := url.Values{"grant_type": {"client_credentials"}, "scope": {o.settings.Scope}, "client_secret": {o.settings.Credential}}
	if id, secret, ok := strings.Cut(o.settings.Credential, ":"); ok {
		form["client_id"], form["client_secret"] = []string{id}, []string{secret}
	}
	r, err := o.exchange(http.MethodPost, cmp.Or(o.settings.TokenURI, o.settings.URI+"/v1/oauth/tokens"),
		"application/x-www-form-urlencoded", "", []byte(form.Encode()))
	if err != nil {
		return fmt.Errorf("cannot log in: %w", err)
	}
	grant, err := sasl.ParseGrant(r.Status, r.Body)
	o.token = grant.Token
	return err
}

func (o *outsideCatalog) exchange(method, address, contentType, token string, body []byte) (env.HTTPResponse, error) {
	r, err := http.NewRequestWithContext(o.ctx, method, address, bytes.NewReader(body))
	if err != nil {
		return env.HTTPResponse{}, err
	}
	r.Header.Set("Content-Type", contentType)
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	return o.env.Exchange(r)
}
