package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"chronik/cmd/chronik-server/recordview"
	"chronik/protocol/schemaapi"
	"chronik/protocol/schemaclient"
)

// schemaUse counts the keys or values that name a schema.
type schemaUse struct {
	Field string `json:"field"`
	schemaName
	Records  int                        `json:"records"`
	Subjects []schemaapi.SubjectVersion `json:"subjects"`
}

type schemaSample struct {
	Sampled int         `json:"sampled"`
	Schemas []schemaUse `json:"schemas"`
	partial
}

// sampleSchemas finds the schemas of the newest records, whatever their subjects are named after.
func (c *call) sampleSchemas() (out schemaSample, err error) {
	partition := c.query("partition")
	if t := c.console.Node.View.Image().Topics[c.r.PathValue("topic")]; partition == "" && t != nil && t.Partition(maxBrowsed) != nil {
		partition = "0"
		c.noteMissing("schemas outside partition 0", fmt.Errorf("the topic has more than %d partitions", maxBrowsed))
	}
	s, err := c.newScan(partition)
	if err == nil {
		err = s.seek("newest", "")
	}
	if err != nil {
		return out, err
	}
	page, err := s.page(&recordQuery{ctx: c.ctx, topic: s.topic.Topic, decoder: c.newDecoder()}, true)
	if err != nil {
		return out, err
	}
	out = schemaSample{Sampled: len(page.Records), Schemas: []schemaUse{}}
	for _, r := range slices.Backward(page.Records) {
		out.count(recordview.KeyPart, r.DecodedKey)
		out.count(recordview.ValuePart, r.DecodedValue)
	}
	ctx, cancel := c.partContext()
	defer cancel()
	for i, use := range out.Schemas {
		subjects, err := c.subjectsOf(ctx, use)
		if !schemaclient.Is(err, schemaapi.SchemaNotFound) {
			c.noteMissing("subjects", err)
		}
		out.Schemas[i].Subjects = nonNil(subjects)
	}
	out.partial = c.partial()
	return out, nil
}

func (s *schemaSample) count(part recordview.Part, d *decoded) {
	if d == nil {
		return
	}
	at := slices.IndexFunc(s.Schemas, func(u schemaUse) bool { return u.Field == part.String() && u.schemaName == d.schemaName })
	if at < 0 {
		at = len(s.Schemas)
		s.Schemas = append(s.Schemas, schemaUse{Field: part.String(), schemaName: d.schemaName})
	}
	s.Schemas[at].Records++
}

func (c *call) subjectsOf(ctx context.Context, use schemaUse) (all []schemaapi.SubjectVersion, err error) {
	registry := c.registry()
	if use.GUID == "" {
		scope, err := c.newDecoder().ContextOf(ctx, c.r.PathValue("topic"), partNamed(use.Field), use.ID)
		if err != nil {
			return nil, err
		}
		return registry.Uses(ctx, scope, use.ID)
	}
	var ids []schemaapi.ContextID
	err = registry.Do(ctx, "GET", "/schemas/guids/"+use.GUID+"/ids", nil, &ids)
	for _, id := range ids {
		uses, failed := registry.Uses(ctx, schemaclient.Context(id.Context), id.ID)
		all, err = append(all, uses...), cmp.Or(err, failed)
	}
	return all, err
}

type violationList struct {
	list[schemaapi.Violation]
	Mode     string `json:"mode"`
	SinceMs  int64  `json:"since_ms"`
	Unlisted int64  `json:"unlisted_records"`
}

func (c *call) listViolations() (out violationList, err error) {
	found, err := c.admin.Schemas.Violations(c.ctx, c.r.PathValue("topic"))
	if err != nil {
		return out, err
	}
	for _, node := range found.Unanswered {
		c.noteMissing(fmt.Sprint("violations on node ", node), errors.New("it does not answer"))
	}
	rows, err := listOf(c, found.Violations.Violations, nil)
	return violationList{rows, found.Mode, found.SinceMs, found.Unlisted}, err
}

// encoder returns the encoder for the key or value, or nil if the request names no subject for it.
func (c *call) encoder(part recordview.Part) (*recordview.Encoder, error) {
	name, message := c.query(part.String()+"_schema"), c.query(part.String()+"_message")
	if !c.r.URL.Query().Has(part.String()+"_schema") && message == "" {
		return nil, nil
	}
	subject, version, err := schemaclient.ParseSubjectVersion(name)
	if err != nil {
		return nil, invalid("%v_schema: %v", part, err)
	}
	if c.shares == 0 {
		if err := c.reserve(); err != nil {
			return nil, err
		}
	}
	return c.newDecoder().EncoderFor(c.ctx, c.r.PathValue("topic"), part, subject, version, message)
}
