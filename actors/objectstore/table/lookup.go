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
	"chronik/actors/registry/registrycall"
	"chronik/protocol/config"
	"chronik/protocol/iceberg/datafile"
	"chronik/protocol/must"
	"chronik/protocol/schemaapi"
	"chronik/wal"
)

// answerBytes is the estimated size of a cached answer, excluding its schema.
const answerBytes = 256

// lookups caches the schema registry's answers for one write.
type lookups struct {
	answers map[datafile.Ref]datafile.Known
	memory  int64
	copied  bool     // a mirror's link was asked to copy the schemas since the write began
	copyErr error    // why that copy failed
	refused []string // subjects that the link could not import
	warned  bool     // a schema that the ACLs hide has been logged
	outage  error    // fails all further look-ups, so that other partitions do not wait for the same failure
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

// resolve looks up a schema and caches the answer, which may be that the schema does not exist or is denied.
func (w *write) resolve(ref datafile.Ref, done func(error)) {
	l := &w.lookups
	if l.outage != nil {
		done(l.outage)
		return
	}
	w.lookUp(ref, func(found match, err error) {
		unsure := found.entry == nil || ref.ID != 0 || ref.Latest // only a GUID means the same in every cluster
		needsCopy := found.entry == nil || (ref.Latest && datafile.Upgraded(w.request.Schema))
		switch m := w.topic.Mirror; {
		case err != nil:
			l.outage = fmt.Errorf("cannot look up its schema: %w", err)
			done(l.outage)
		case unsure && m.Copying() && m.Link != "" && !l.copied: // records may arrive before their schemas
			call := message.LinkCall{Name: message.CopySchemasCall, Body: must.JSON(m.Link)}
			peerlink.ClusterLinks.Ask(w.box, w.node, peerlink.LeaderOf(w.node, wal.MetaGroup), message.LinkCallTimeout, call,
				func(body json.RawMessage, err error) {
					var answer message.CopiedSchemas
					if err == nil {
						err = json.Unmarshal(body, &answer)
					}
					l.copied, l.refused = true, answer.Refused
					if err != nil {
						l.copyErr = fmt.Errorf("link %s cannot copy schemas: %w", m.Link, err)
					}
					w.resolve(ref, done)
				})
		case needsCopy && l.copyErr != nil:
			l.outage = l.copyErr
			done(l.outage)
		default:
			w.authorize(found.entry, func(allowed bool, err error) {
				k := datafile.Known{Denied: !allowed}
				if allowed && err == nil {
					k, err = w.interpret(ref, found.entry)
				}
				k.Ambiguous = found.ambiguous || (found.fallback && l.copyErr != nil)
				k.Conflict = w.mayConflict(ref, found.entry)
				if err == nil {
					l.add(ref, k)
				}
				l.outage = err
				done(err)
			})
		}
	})
}

// mayConflict reports whether an id may stand for another schema at a mirror's source.
func (w *write) mayConflict(ref datafile.Ref, e *registrycall.Entry) bool {
	refused := w.lookups.refused
	if ref.ID == 0 || e == nil || len(refused) == 0 {
		return false
	}
	cfg, _ := config.EffectiveTopic(w.topic.Configs, w.node.Config()) // valid despite an error
	return !w.owns(cfg, e, ref.OfKey) || slices.ContainsFunc(refused, isShared) ||
		w.owns(cfg, &registrycall.Entry{Subjects: refused}, ref.OfKey)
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

// owns reports whether a schema is registered under one of the topic's key subjects if ofKey is set, or else its value
// subjects.
func (w *write) owns(cfg *config.Topic, e *registrycall.Entry, ofKey bool) bool {
	subjects, other := subjectsOf(e), "key"
	if ofKey {
		other = "value"
	} else if w.hasSubject(cfg, subjects) {
		return true
	}
	return slices.ContainsFunc(subjects, func(s string) bool { // TOPIC-key, TOPIC-value, or TOPIC and a record's name
		name, ok := strings.CutPrefix(unqualified(s), w.topic.Name+"-")
		return ok && name != other && !strings.Contains(name, "-")
	})
}

// subjectsOf returns a schema's subjects. It includes those of soft-deleted versions, whose records consumers can still
// read.
func subjectsOf(e *registrycall.Entry) []string { return slices.Concat(e.Subjects, e.Deleted) }

// isShared reports whether a subject is independent of any topic, that is, not named TOPIC-key or TOPIC-value.
func isShared(subject string) bool { return schemaapi.TopicOf(subject) == unqualified(subject) }

func unqualified(subject string) string {
	_, name := schemaapi.SplitSubject(subject)
	return name
}

// interpret applies the topic's configs to the registry's answer, which may be nil. It fails if the configs name a subject
// or message that does not exist. The table then waits, because a row that is written undecoded stays undecoded.
func (w *write) interpret(ref datafile.Ref, e *registrycall.Entry) (k datafile.Known, err error) {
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
	k.ID, k.Schema = e.ID, e.Schema
	k.Foreign = cfg.Validation.Strategy[1] != config.RecordNameStrategy && !w.owns(cfg, e, ref.OfKey)
	return k, nil
}

// match is the result of a look-up.
type match struct {
	entry     *registrycall.Entry // nil if the registry has no such schema
	fallback  bool                // entry is from the default context, since no subject of the topic has the id
	ambiguous bool                // the producer may have meant another context's schema
}

// lookUp queries the registry for the latest schema of the topic's subject, for a GUID, or for an id.
func (w *write) lookUp(ref datafile.Ref, done func(match, error)) {
	cfg, _ := config.EffectiveTopic(w.topic.Configs, w.node.Config()) // valid despite an error
	_, hasContext := w.topic.Configs[config.ValidationContext]
	certain := func(e *registrycall.Entry, err error) { done(match{entry: e}, err) }
	switch {
	case ref.Latest:
		path := "/subjects/" + url.PathEscape(w.subject(cfg)) + "/versions/latest"
		askRegistry(w, path, func(latest schemaapi.Schema, found bool, err error) {
			if !found {
				done(match{}, err)
				return
			}
			w.fetchSchema(registrycall.Key{Context: cfg.Validation.Context, ID: latest.ID}, certain)
		})
	case ref.ID == 0:
		w.fetchSchema(registrycall.Key{GUID: ref.GUID}, certain)
	case hasContext:
		w.fetchSchema(registrycall.Key{Context: cfg.Validation.Context, ID: ref.ID}, certain)
	default:
		w.searchContexts(cfg, ref, done)
	}
}

// searchContexts looks up an id for a topic that names no context. Ids repeat between contexts, so like a consumer,
// it prefers one in which a subject of the topic has the id, beginning with the default one.
func (w *write) searchContexts(cfg *config.Topic, ref datafile.Ref, done func(match, error)) {
	subjects, strategy := slices.Compact([]string{w.topic.Name + "-value", w.subject(cfg)}), cfg.Validation.Strategy[1]
	if ref.OfKey {
		subjects, strategy = []string{w.topic.Name + "-key"}, cfg.Validation.Strategy[0]
	}
	if strategy != config.TopicNameStrategy {
		subjects = nil
	}
	w.fetchSchema(registrycall.Key{ID: ref.ID}, func(inDefault *registrycall.Entry, err error) {
		if err != nil || (inDefault != nil && w.owns(cfg, inDefault, ref.OfKey)) {
			done(match{entry: inDefault}, err)
			return
		}
		w.findContext(ref.ID, subjects, func(context string, err error) {
			if context == "" {
				done(match{entry: inDefault, fallback: true, ambiguous: inDefault != nil && inDefault.Repeated}, err)
				return
			}
			// Producers can name subjects after records without any topic config.
			ambiguous := inDefault != nil && slices.ContainsFunc(subjectsOf(inDefault), isShared)
			if ambiguous && !datafile.Upgraded(w.request.Schema) { // release 0.4.0 may have been right
				done(match{entry: inDefault, ambiguous: true}, nil)
				return
			}
			w.fetchSchema(registrycall.Key{Context: context, ID: ref.ID}, func(e *registrycall.Entry, err error) {
				done(match{entry: e, ambiguous: ambiguous}, err)
			})
		})
	})
}

// findContext returns a context other than the default one in which one of the subjects has an id, or "".
func (w *write) findContext(id int32, subjects []string, done func(context string, err error)) {
	if len(subjects) == 0 {
		done("", nil)
		return
	}
	path := fmt.Sprintf("/schemas/ids/%d/subjects?deleted=true&limit=1&subject=%s", id, url.QueryEscape(subjects[0]))
	askRegistry(w, path, func(found []string, _ bool, err error) {
		context := ""
		if err == nil && len(found) > 0 {
			context, _ = schemaapi.SplitSubject(found[0])
		}
		if err != nil || context != "" {
			done(context, err)
			return
		}
		w.findContext(id, subjects[1:], done)
	})
}

// fetchSchema calls done with the registry's entry for a key, or with nil if there is none.
func (w *write) fetchSchema(key registrycall.Key, done func(*registrycall.Entry, error)) {
	ask.For(w.box, w.node.Registry, registrycall.ReplyTimeout, func(to message.ReplyTo) *registrycall.Resolve {
		return &registrycall.Resolve{ReplyTo: to, Key: key}
	}, func(r *registrycall.ResolveReply, err error) {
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
