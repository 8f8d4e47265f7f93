package main

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
	"chronik/actors/inprocess"
	"chronik/protocol/must"
	"chronik/protocol/schema"
	"chronik/protocol/schemaapi"
)

func TestExportIsForReview(t *testing.T) {
	enterSchemaFiles(t)
	s := linkSide{t, startNode(t)}
	s.ok("topic create orders --config retention.ms=2592000000 --config retention.bytes=1073741824")
	s.ok("schema register orders-value order.avsc")
	s.ok("schema register money money.proto")
	out := s.expect(true, "export", `retention.ms: "30d"`, `retention.bytes: "1GiB"`, `schema: | syntax = "proto3";`)
	if !strings.Contains(out, "schema: |\n          {\n            \"type\": \"record\",\n") {
		t.Error(out)
	}
	s.ok("export -o json", `"retention.ms": "2592000000"`)
}

func TestExportInventsNoDefaultFromADelay(t *testing.T) {
	s := linkSide{t, startNode(t)}
	s.ok("topic create later --config delivery.delay.ms=1h")
	if out := s.exits(0, "export"); strings.Contains(out, "log.") {
		t.Error(out)
	}
}

// oddText returns text of the kind that YAML or a terminal may treat specially.
func oddText(rng *rand.Rand) string {
	pieces := []string{"a", "b c", " ", "  ", "\t", "\n", "\n\n", "\r\n", "\r", "\n...\n", "\n---\n", "# ", ": ", "- ", "|", "'", `"`, `\`,
		"<&>", "é", "😀", "\u00a0", "\u0085", "\u2028", "\u202e", "\ufeff", "\x1b[2J", "\x7f"}
	var text strings.Builder
	for range rng.IntN(5) {
		text.WriteString(pieces[rng.IntN(len(pieces))])
	}
	return text.String()
}

func oddSchema(rng *rand.Rand, n int) schema.Definition {
	space := func() string { return []string{"", "", " ", "\n", "\n\n", "\t", " \n", "\r\n", "\n  "}[rng.IntN(9)] }
	doc := must.JSON(oddText(rng))
	switch rng.IntN(3) {
	case 0:
		return schema.Definition{Type: schema.Avro, Text: fmt.Sprintf(`%s{"type":"record",%s"name":"R%d","doc":%s,"fields":[%s]}%s`,
			space(), space(), n, doc, space(), space())}
	case 1:
		return schema.Definition{Type: schema.JSON, Text: fmt.Sprintf(`%s{"title":"T%d",%s"description":%s,"maximum":1.50e3,"properties":{}}%s`,
			space(), n, space(), doc, space())}
	}
	return schema.Definition{Type: schema.Protobuf, Text: fmt.Sprintf(`%ssyntax = "proto3";%s/* %s */ option java_package = %q;%smessage M%d {}%s`,
		space(), space(), oddText(rng), oddText(rng), space(), n, space())}
}

func TestExportThenApplyChangesNothing(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Chdir(t.TempDir())
	s, other := linkSide{t, startNode(t)}, linkSide{t, startNode(t)}
	registry := s.registry()
	s.must(registry.SetMode(t.Context(), ":.imported:", schemaapi.Import, false))
	for seed := range 60 {
		rng := rand.New(rand.NewPCG(uint64(seed), 0))
		amount := func() int64 {
			return []int64{1, 1000, 1024, 60_000, 86_400_000, 1e9, 1 << 30, 1 << 40}[rng.IntN(8)] * (1 + rng.Int64N(2000))
		}
		if seed%6 == 0 {
			s.ok(fmt.Sprintf("topic create t%d --config retention.ms=%d --config retention.bytes=%d --config segment.ms=%d",
				seed, amount(), amount(), amount()))
		}
		_, err := registry.Register(t.Context(), "s"+strconv.Itoa(seed), oddSchema(rng, seed), rng.IntN(2) == 0)
		s.must(err)
		// An import keeps its text as it is.
		imported := schemaapi.Schema{ID: int32(seed + 1), Definition: oddSchema(rng, seed)}
		s.must(registry.Do(t.Context(), "POST", fmt.Sprintf("/subjects/:.imported:s%d/versions", seed), imported, nil))
	}
	s.must(registry.SetConfig(t.Context(), "", schemaapi.Config{Normalize: new(true)}))
	s.file(s.expect(true, "export"))
	s.ok(applyDry+" --prune", "nothing to change")
	other.ok(applyYes)
	s.file(s.expect(true, "export -o json")) // has the exact texts and numbers
	s.ok(applyDry+" --prune", "nothing to change")
	other.ok(applyDry+" --prune", "nothing to change")
}

func TestExportHasTheSettingsInForce(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Chdir(t.TempDir())
	c, err := inprocess.Start(inprocess.Options{Dir: t.TempDir(), Nodes: 3, NodeConfigs: func(node int) map[string]string {
		if node == 1 {
			return map[string]string{"log.retention.hours": "24"}
		}
		return map[string]string{"log.retention.hours": "-1"}
	}})
	s := linkSide{T: t}
	s.must(err)
	defer c.Stop()
	s.addr = c.Addrs()[0]
	s.ok("topic create keep")
	s.file(s.expect(true, "export", `log.retention.ms: "-1"`))
	s.ok(applyDry+" --prune", "nothing to change")
	s.file("configs: {log.retention.ms: 24h}")
	s.fails(applyDry, "log.retention.ms: -1 -> 86400000", "WARNING: log.retention.ms: shorter retention")
}

func TestExportChecksRulesWithTheClusterDefaults(t *testing.T) {
	s := linkSide{t, startNode(t)}
	s.ok("topic create keep.long --config retention.ms=1d --config segment.ms=20d")
	s.ok("topic create keep.short --config retention.ms=1d --config segment.ms=3d")
	s.ok("cluster config set log.roll.ms=30d topic.rules.max.retention=keep.:1d")
	s.warnings("export")
	s.ok("cluster config set log.roll.ms=1h")
	s.warnings("export", "topic keep.long breaks", "topic keep.short breaks")
}
