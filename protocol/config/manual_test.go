package config

import (
	"cmp"
	"flag"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var updateManual = flag.Bool("update", false, "rewrite the tables of "+manualPage)

const (
	manualPage = "../../cmd/chronik-server/docs/reference/configuration.md"
	manualMark = "<!-- The rest of this page is generated: go test ./protocol/config -run Manual -update -->\n"
)

func TestManualIsCurrent(t *testing.T) {
	have, err := os.ReadFile(manualPage)
	if err != nil {
		t.Fatal(err)
	}
	prose, _, _ := strings.Cut(string(have), manualMark)
	want := prose + manualMark + manualTables()
	if *updateManual {
		if err := os.WriteFile(manualPage, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if string(have) != want {
		t.Error("configuration.md is out of date; run: go test ./protocol/config -run Manual -update")
	}
}

// page builds Markdown.
type page struct{ text []string }

func (p *page) table(title, intro string, columns ...string) {
	p.text = append(p.text, "\n## "+title+"\n\n"+intro+"\n\n")
	p.row(columns...)
	p.text = append(p.text, strings.Repeat("|---", len(columns))+"|\n")
}

func (p *page) row(cells ...string) { p.text = append(p.text, "| "+strings.Join(cells, " | ")+" |\n") }

var markup = regexp.MustCompile(`[|*<\[]`)

func plain(text string) string { return markup.ReplaceAllString(text, `\$0`) }

func code(words ...string) string {
	words = slices.DeleteFunc(slices.Clone(words), func(w string) bool { return w == "" })
	if len(words) == 0 {
		return ""
	}
	return "`" + strings.ReplaceAll(strings.Join(words, "`, `"), "|", `\|`) + "`"
}

func defaultOf(r *row) string {
	if r.def == neverText || r.def == unlimitedRate || r.def == "2147483647" {
		return "unlimited"
	}
	return code(r.def)
}

const scopeColumn = "[Scope](#when-nodes-differ)"

func (s scope) manual() string {
	if s.controller {
		return s.name + " ‡"
	}
	return s.name
}

func manualTables() string {
	var p page
	p.table("Options", "Options marked with † come after the command `raft-cluster`.",
		"Option", "Variable", "Default", scopeColumn, "Meaning")
	for _, o := range Options {
		name := code(strings.TrimSpace("--" + o.Name + " " + o.Value))
		if o.Raft {
			name += " †"
		}
		p.row(name, code(o.Env), plain(o.Default), o.scope.name, plain(o.Doc))
	}
	p.table("Broker configs", "`cluster config set` changes the dynamic ones at run time, for one broker or for the "+
		"cluster.\nThe defaults of topic configs are in the next table.", "Config", "Default", "Dynamic", scopeColumn, "Meaning")
	for _, r := range brokerRows {
		if r.means == "" && (r.honoured() || isIdentity(&r)) {
			p.row(code(r.name), defaultOf(&r), [...]string{"", "broker", "cluster"}[r.update], r.scope.manual(), plain(r.doc))
		}
	}
	p.table("Topic configs", "A topic without its own value uses the broker config.",
		"Config", "Default", "Broker config", scopeColumn, "Meaning")
	for _, r := range slices.Concat(topicRows, ownTopicRows) {
		if r.honoured() {
			var s scope
			if names := synonymsOf(r.name); len(names) > 0 {
				s = findBroker(names[0]).scope
			}
			p.row(code(r.name), defaultOf(&r), code(synonymsOf(r.name)...), s.manual(), plain(r.doc))
		}
	}
	p.table("Group configs", "Set with `group config set`.", "Config", "Default", "Meaning")
	for _, r := range groupRows {
		p.row(code(r.name), defaultOf(&r.row), plain(r.doc))
	}
	p.table("Client metrics configs", "Set with `cluster client-metrics set`.", "Config", "Default", "Meaning")
	for _, r := range clientMetricRows {
		p.row(code(r.name), defaultOf(&r), plain(r.doc))
	}
	p.noEffect()
	p.refused()
	return strings.Join(p.text, "")
}

func (p *page) noEffect() {
	p.table("Topic configs without effect", "These are accepted, stored and described, as are their broker configs.",
		"Config", "Broker config", "Reason")
	for _, r := range slices.Concat(topicRows, retiredTopicRows) {
		if r.noEffect {
			p.row(code(r.name), code(synonymsOf(r.name)...), plain(r.doc))
		}
	}
	p.table("Broker configs without effect", "These are accepted, and described unless Kafka has removed them.",
		"Reason", "Configs")
	byReason := map[string]string{retired: strings.Join(retiredBrokerConfigs, " ") + " zookeeper.*"}
	for _, r := range brokerRows {
		if r.noEffect {
			byReason[r.doc] += " " + r.name
		}
	}
	for _, why := range sortedKeys(byReason) {
		p.row(plain(why), code(strings.Fields(byReason[why])...))
	}
}

func (p *page) refused() {
	p.table("Refused broker configs", "Ignoring these would weaken security, so a node does not start with them.",
		"Reason and remedy", "Configs")
	byReason := map[string]string{}
	for _, name := range sortedKeys(refusedBroker) {
		byReason[refusedBroker[name]] += " " + name
	}
	for _, r := range brokerRows {
		if len(r.only) > 0 {
			allowed := cmp.Or(code(r.only...), "an empty value")
			byReason[plain(r.why)+"; remove the setting or use "+allowed] += " " + r.name
		}
	}
	for _, why := range sortedKeys(byReason) {
		p.row(why, code(strings.Fields(byReason[why])...))
	}
}
