package console

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	definition "chronik/protocol/schema"
	"chronik/protocol/schemaapi"
	"chronik/protocol/schemaclient"
)

const (
	// registryCalls bounds a request's concurrent calls to the registry.
	registryCalls = 4
	maxReferrers  = 20
	// A diff has diffContext lines around each change, and is cut after maxDiffLines.
	diffContext  = 8
	maxDiffLines = 5000
)

// subjectRow describes a subject's latest version. Version and ID are -1 if that is unknown.
type subjectRow struct {
	Name    string `json:"name"`
	Type    string `json:"type"`
	Version int32  `json:"version"`
	ID      int32  `json:"id"`
	// Topic is the existing topic that the subject is named after, or "".
	Topic string `json:"topic"`
}

type subjectList struct {
	list[subjectRow]
	Outside bool `json:"outside_registry"`
}

type subjectName struct {
	Name string `json:"name"`
}

// namedTopic returns the topic in a subject of the form TOPIC-key, TOPIC-value or TOPIC-RECORD, or "". A record name
// has a namespace or begins with a capital letter.
func namedTopic(subject string) string {
	_, name := schemaapi.SplitSubject(subject)
	at := strings.LastIndexByte(name, '-')
	if at < 0 || at == len(name)-1 || strings.HasSuffix(name, ".proto") || strings.HasSuffix(name, ".json") {
		return ""
	}
	last := name[at+1:]
	isRecordName := strings.Contains(last, ".") || ('A' <= last[0] && last[0] <= 'Z')
	if last == "key" || last == "value" || isRecordName {
		return name[:at]
	}
	return ""
}

// topicFinder returns a function like namedTopic, limited to existing topics that the user may describe.
func (c *call) topicFinder() func(subject string) string {
	ctx, cancel := c.partContext()
	defer cancel()
	m, err := c.admin.Metadata(ctx)
	c.noteMissing("topics", err)
	return func(subject string) string { return m.Topics[namedTopic(subject)].Topic }
}

func (c *call) listSubjects() (out subjectList, err error) {
	if err := c.reserve(); err != nil {
		return out, err
	}
	registry := c.registry()
	topic := c.query("topic")
	deleted := c.query("deleted") == "true"
	all, err := registry.Subjects(c.ctx, "", deleted)
	if err != nil {
		return out, err
	}
	var names []subjectName
	for _, name := range all {
		if topic == "" || namedTopic(name) == topic {
			names = append(names, subjectName{name})
		}
	}
	page, err := listOf(c, names, func(s subjectName) string { return s.Name })
	if err != nil {
		return out, err
	}
	rows := make([]subjectRow, len(page.Items))
	topicOf := c.topicFinder()
	turns := make(slots, registryCalls)
	ctx, cancel := c.partContext()
	defer cancel()
	var calls sync.WaitGroup
	for i, s := range page.Items {
		rows[i] = subjectRow{Name: s.Name, Version: -1, ID: -1, Topic: topicOf(s.Name)}
		turns <- struct{}{}
		calls.Go(func() {
			defer func() { <-turns }()
			v, err := registry.Version(ctx, s.Name, schemaclient.Latest, deleted)
			c.noteMissing("latest version", err)
			if err == nil {
				rows[i].Type = string(v.Type)
				rows[i].Version = v.Version
				rows[i].ID = v.ID
			}
		})
	}
	calls.Wait()
	return subjectList{list[subjectRow]{rows, page.paging, c.partial()}, c.console.Registry != nil}, nil
}

// subjectDetail describes one version of a subject.
type subjectDetail struct {
	subjectRow
	GUID          string  `json:"guid"`
	Versions      []int32 `json:"versions"`
	Deleted       []int32 `json:"deleted_versions"`
	Compatibility string  `json:"compatibility"`
	// Schema is as registered. Text is indented, with references, metadata and rules as comments.
	Schema       string                     `json:"schema"`
	Text         string                     `json:"text"`
	References   []schemaapi.SubjectVersion `json:"references"`
	ReferencedBy []schemaapi.SubjectVersion `json:"referenced_by"`
	// Declared has the references as they were registered.
	Declared []definition.Reference `json:"declared_references"`
	Outside  bool                   `json:"outside_registry"`
	partial
}

// subjectVersion fetches the version that a parameter names, by default the latest.
func (c *call) subjectVersion(parameter string) (s schemaapi.Schema, text string, err error) {
	version, err := schemaclient.ParseVersion(cmp.Or(c.query(parameter), "latest"))
	if err != nil {
		return s, "", invalid("%s: %v", parameter, err)
	}
	registry := c.registry()
	if s, err = registry.Version(c.ctx, c.query("name"), version, version != schemaclient.Latest); err != nil {
		return s, "", err
	}
	text, err = registry.Text(c.ctx, s)
	c.noteMissing(fmt.Sprint("indentation, references and metadata in the text of version ", s.Version), err)
	return s, cmp.Or(text, s.Text), nil
}

func (c *call) describeSubject() (out subjectDetail, err error) {
	if err := c.reserve(); err != nil {
		return out, err
	}
	s, text, err := c.subjectVersion("version")
	if err != nil {
		return out, err
	}
	registry := c.registry()
	all, err := registry.Versions(c.ctx, s.Subject, true)
	if err != nil {
		return out, err
	}
	live, err := registry.Versions(c.ctx, s.Subject, false)
	if err != nil && !schemaclient.Is(err, schemaapi.SubjectNotFound) {
		return out, err
	}
	out = subjectDetail{subjectRow: subjectRow{s.Subject, string(s.Type), s.Version, s.ID, c.topicFinder()(s.Subject)},
		GUID: s.GUID, Schema: s.Text, Text: text, Versions: nonNil(live),
		Declared: nonNil(s.References), Outside: c.console.Registry != nil,
		Deleted: nonNil(slices.DeleteFunc(all, func(v int32) bool { return slices.Contains(live, v) }))}
	scope, _ := schemaapi.SplitSubject(s.Subject)
	for _, ref := range s.References {
		out.References = append(out.References,
			schemaapi.SubjectVersion{Subject: schemaapi.Qualify(scope, ref.Subject), Version: ref.Version})
	}
	c.optional(map[string]func(context.Context) error{
		"compatibility": func(ctx context.Context) error {
			settings, err := registry.Config(ctx, s.Subject)
			out.Compatibility = string(settings.Level)
			return err
		},
		"schemas that refer to it": func(ctx context.Context) (err error) {
			if slices.Contains(live, s.Version) {
				out.ReferencedBy, err = referrers(ctx, registry, s)
			}
			return err
		}})
	out.References = nonNil(out.References)
	out.ReferencedBy = nonNil(out.ReferencedBy)
	out.partial = c.partial()
	return out, nil
}

func referrers(ctx context.Context, registry *schemaclient.Client, s schemaapi.Schema) (all []schemaapi.SubjectVersion, err error) {
	scope, _ := schemaapi.SplitSubject(s.Subject)
	ids, err := registry.ReferencedBy(ctx, s.Subject, s.Version)
	for i, id := range ids {
		if i == maxReferrers {
			return all, fmt.Errorf("%d more", len(ids)-i)
		}
		uses, err := registry.Uses(ctx, scope, id)
		if err != nil && !schemaclient.Is(err, schemaapi.SchemaNotFound) {
			return all, err
		}
		all = append(all, uses...)
	}
	return all, err
}

type schemaDiff struct {
	Base    int32                   `json:"base"`
	Version int32                   `json:"version"`
	Lines   []schemaclient.DiffLine `json:"lines"`
	partial
}

func (c *call) diffSubject() (out schemaDiff, err error) {
	if c.query("base") == "" {
		return out, invalid("base is missing; give the version to compare with")
	}
	if err := c.reserve(); err != nil {
		return out, err
	}
	base, before, err := c.subjectVersion("base")
	if err != nil {
		return out, err
	}
	s, after, err := c.subjectVersion("version")
	if err != nil {
		return out, err
	}
	lines := schemaclient.Diff(before, after, diffContext)
	if len(lines) > maxDiffLines {
		c.noteMissing("the rest of the diff", fmt.Errorf("it has %d lines; use `chronik-server schema diff`", len(lines)))
	}
	return schemaDiff{base.Version, s.Version, lines[:min(len(lines), maxDiffLines)], c.partial()}, nil
}
