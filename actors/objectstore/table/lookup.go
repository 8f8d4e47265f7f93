package table

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"chronik/actors/ask"
	"chronik/actors/message"
	"chronik/actors/node/budget"
	"chronik/actors/peerlink"
	"chronik/actors/registry"
	"chronik/actors/registry/registrycall"
	"chronik/protocol/config"
	"chronik/protocol/iceberg/datafile"
	"chronik/protocol/must"
	"chronik/protocol/schemaapi"
	"chronik/wal"
)

// answerBytes is the memory of an answer without its schema.
const answerBytes = 256

// lookups has what the schema registry has told one write.
type lookups struct {
	answers map[datafile.Ref]datafile.Known
	memory  int64
	copied  bool  // a mirror's link has copied the schemas since the write began
	warned  bool  // of a schema that the ACLs hide
	outage  error // ends the look-ups, so that the other partitions do not wait for it again
}

func (l *lookups) find(ref datafile.Ref) (datafile.Known, bool) {
	k, answered := l.answers[ref]
	return k, answered
}

func (l *lookups) full(b budget.Budget) bool { return l.memory > b.SchemaCache()/2 }

func (l *lookups) add(ref datafile.Ref, k datafile.Known) {
	l.memory += answerBytes
	if k.Schema != nil {
		l.memory += int64(k.Schema.Memory())
	}
	if l.answers == nil {
		l.answers = map[datafile.Ref]datafile.Known{}
	}
	l.answers[ref] = k
}

// resolve finds a schema, or proves that there is none.
func (w *write) resolve(ref datafile.Ref, done func(error)) {
	l := &w.lookups
	if l.outage != nil {
		done(l.outage)
		return
	}
	w.lookUp(ref, func(e *registry.Entry, err error) {
		switch m := w.topic.Mirror; {
		case err != nil:
			l.outage = fmt.Errorf("cannot look up its schema: %w", err)
			done(l.outage)
		case e == nil && m.Copying() && m.Link != "" && !l.copied: // records may arrive before their schemas
			call := message.LinkCall{Name: message.CopySchemasCall, Body: must.JSON(m.Link)}
			peerlink.ClusterLinks.Ask(w.box, w.node, peerlink.LeaderOf(w.node, wal.MetaGroup), message.LinkCallTimeout, call,
				func(_ json.RawMessage, err error) {
					l.copied = true
					if err != nil {
						l.outage = fmt.Errorf("link %s cannot copy schemas: %w", m.Link, err)
					}
					w.resolve(ref, done)
				})
		default:
			w.authorize(e, func(allowed bool, err error) {
				k := datafile.Known{Denied: !allowed}
				if allowed && err == nil {
					k, err = w.interpret(ref, e)
				}
				if err == nil {
					l.add(ref, k)
				}
				l.outage = err
				done(err)
			})
		}
	})
}

// subject returns the subject of values without a schema id.
func (w *write) subject(cfg *config.Topic) string {
	return cfg.Validation.Context + cmp.Or(cfg.Table.Values.Subject, w.topic.Name+"-value")
}

// hasSubject reports whether subjects include the topic's, in any context. ACLs ignore contexts too.
func (w *write) hasSubject(cfg *config.Topic, subjects []string) bool {
	own := unqualified(w.subject(cfg))
	return slices.ContainsFunc(subjects, func(s string) bool { return unqualified(s) == own })
}

func unqualified(subject string) string {
	_, name := schemaapi.SplitSubject(subject)
	return name
}

// interpret applies the topic's configs to the registry's answer, which may be nil. If they name a subject or message
// that does not exist, the table waits: rows are never decoded again.
func (w *write) interpret(ref datafile.Ref, e *registry.Entry) (k datafile.Known, err error) {
	cfg, _ := config.EffectiveTopic(w.topic.Configs, w.node.Config()) // valid despite an error
	required, subject := ref.Latest && cfg.Table.Values.Format == config.LatestValues, w.subject(cfg)
	switch {
	case e == nil && required:
		return k, fmt.Errorf("subject %.255q has no schema; register one, or correct %s", subject, config.TableSubject)
	case e == nil:
		return k, nil
	case required:
		if k.Indexes, err = e.Schema.MessageIndexes(cfg.Table.Values.Message); err != nil {
			return k, fmt.Errorf("subject %.255q has no message %.255q; correct %s", subject, cfg.Table.Values.Message, config.TableMessage)
		}
	}
	ofTopic := func(s string) bool { // TOPIC-value, or TOPIC and a record's name
		name, ok := strings.CutPrefix(unqualified(s), w.topic.Name+"-")
		return ok && name != "key" && !strings.Contains(name, "-")
	}
	k.ID, k.Schema = e.ID, e.Schema
	own := w.hasSubject(cfg, e.Subjects) || slices.ContainsFunc(e.Subjects, ofTopic)
	k.Foreign = cfg.Validation.Strategy[1] != config.RecordNameStrategy && !own
	return k, nil
}

// lookUp asks the registry. The entry is nil if that has no such schema.
func (w *write) lookUp(ref datafile.Ref, done func(*registry.Entry, error)) {
	cfg, _ := config.EffectiveTopic(w.topic.Configs, w.node.Config()) // valid despite an error
	key := registry.Key{Context: cfg.Validation.Context, ID: ref.ID}
	if ref.GUID != key.GUID {
		key = registry.Key{GUID: ref.GUID}
	}
	byKey := func() {
		ask.For(w.box, w.node.Registry, registrycall.ReplyTimeout, func(to message.ReplyTo) *registry.Resolve {
			return &registry.Resolve{ReplyTo: to, Key: key}
		}, func(r *registry.ResolveReply, err error) {
			switch {
			case err != nil:
				done(nil, err)
			case r.Err != nil && r.Err.Code.Status() >= http.StatusInternalServerError:
				done(nil, r.Err)
			default:
				done(r.Entry, nil)
			}
		})
	}
	subject, strategy := w.subject(cfg), cfg.Validation.Strategy[1]
	if ref.OfKey {
		subject, strategy = w.topic.Name+"-key", cfg.Validation.Strategy[0]
	}
	switch {
	case ref.Latest:
		path := "/subjects/" + url.PathEscape(subject) + "/versions/latest"
		askRegistry(w, path, func(latest schemaapi.Schema, found bool, err error) {
			if !found {
				done(nil, err)
				return
			}
			key.ID = latest.ID
			byKey()
		})
	case key.ID != 0 && key.Context == "" && strategy == config.TopicNameStrategy:
		// Ids repeat between contexts. As for a consumer, the registry prefers a context in which the subject has the id.
		path := fmt.Sprintf("/schemas/ids/%d/subjects?deleted=true&limit=1&subject=%s", key.ID, url.QueryEscape(subject))
		askRegistry(w, path, func(subjects []string, found bool, err error) {
			if !found {
				done(nil, err)
				return
			}
			if len(subjects) > 0 {
				key.Context, _ = schemaapi.SplitSubject(subjects[0])
			}
			byKey()
		})
	default:
		byKey()
	}
}

// askRegistry sends a GET request with the node's own rights.
func askRegistry[T any](w *write, path string, done func(answer T, found bool, err error)) {
	ask.For(w.box, w.node.Registry, registrycall.ReplyTimeout, func(to message.ReplyTo) *registrycall.Call {
		return &registrycall.Call{ReplyTo: to, Request: schemaapi.Request{Method: http.MethodGet, Path: path}, Internal: true}
	}, func(r *registrycall.CallReply, err error) {
		var answer T
		switch {
		case err != nil, r.Status == http.StatusNotFound:
			done(answer, false, err)
		case r.Status != http.StatusOK || json.Unmarshal(r.Body, &answer) != nil:
			done(answer, false, fmt.Errorf("the schema registry answered %d: %.200s", r.Status, r.Body))
		default:
			done(answer, true, nil)
		}
	})
}
