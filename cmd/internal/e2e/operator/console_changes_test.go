//go:build e2e

package operator

import (
	"encoding/csv"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/pki"
	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestConsoleChanges exports, copies and deletes records, and changes offsets, configs and schemas.
func TestConsoleChanges(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	b := openBrowser(t)
	n := e2e.StartStandalone(t, "--config", pki.File(t, []byte("offsets.topic.num.partitions=1\n")))
	direct := consoleUser{t: t}.at(n)
	direct.await("GET /subjects", "", "items")
	direct.expect(200, "POST /topics", `{"name":"orders","partitions":2}`)
	direct.expect(200, "POST /topics", `{"name":"many","partitions":1}`)
	direct.expect(200, "POST /group/reset?id=billing", `{"to":"start","topic":"orders","apply":true}`)
	var records []*kgo.Record
	add := func(topic, key, value string) {
		records = append(records, &kgo.Record{Topic: topic, Key: []byte(key), Value: []byte(value)})
	}
	cells := [][2]string{{"=1+1", "'=1+1"}, {"007", "'007"}, {"TRUE", "'TRUE"}, {"Mar 1", "'Mar 1"}, {"a;@b", "a;'@b"},
		{"Müller, \"x\"\ny", "Müller, \"x\"\ny"}}
	for _, cell := range cells {
		add("orders", "odd", cell[0])
	}
	for i := range 60 {
		add("orders", fmt.Sprintf("%060d", i), `{"text":"`+strings.Repeat("long ", 60)+`"}`)
	}
	for range 10001 {
		add("many", "", "v")
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(n.Addr), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if err := cl.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	zone := emulation.SetTimezoneOverrideParams{TimezoneID: "Asia/Kathmandu"}
	if _, err := chromedp.Call(b.ctx, emulation.SetTimezoneOverride, zone); err != nil {
		t.Fatal(err)
	}
	b.do(chromedp.Navigate("http://" + n.MetricsAddr() + "/#/topics"))
	b.sees("10,001")
	b.fits("record-counts")
	b.click("orders")
	b.sees("66 records", "50 records shown", "UTC+05:45", "Load older\n16 older offsets to go")
	b.fits("long-keys")
	b.until(`(e => e.scrollWidth <= e.clientWidth)(top.querySelector('.scroll'))`)

	b.open("/topic?name=orders&from=start&q=odd")
	b.sees("6 records shown")
	rows, err := csv.NewReader(strings.NewReader(b.export("csv", "Exported 6 records"))).ReadAll()
	if err != nil || !slices.EqualFunc(rows[1:], cells, func(row []string, cell [2]string) bool { return row[4] == cell[1] }) {
		t.Fatalf("exported %q, %v", rows, err)
	}
	b.click("1")
	b.click("Send again")
	b.fits("send-again")
	b.click("Send")
	b.sees("7 records shown", "67 records")
	b.open("/topic?name=many")
	b.sees("10,001 records")
	if lines := strings.Count(b.export("jsonl", "More records match"), "\n"); lines != 10000 {
		t.Fatalf("exported %d lines", lines)
	}
	b.resetAndTrim()
	b.configureNode()
	direct.expect(200, "POST /topics", `{"name":"later","partitions":1,"configs":{"delivery.delay.ms":"1h"}}`)
	for range 2 {
		direct.expect(200, "POST /topics/later/records", `{"value":null}`)
	}
	b.cancelWaiting()
	b.changeSchemas()
}

// TestConsoleLateResponses holds a response while the user goes on, and expects it to leave the user there.
func TestConsoleLateResponses(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	b := openBrowser(t)
	n := e2e.StartStandalone(t)
	direct := consoleUser{t: t}.at(n)
	direct.await("GET /subjects", "", "items")
	direct.expect(200, "POST /topics", `{"name":"orders","partitions":1}`)
	b.do(chromedp.Navigate("http://" + n.MetricsAddr() + "/#/"))
	const leave = `location.hash = '/groups'` // the response then comes before the hashchange event
	for _, c := range []struct {
		name, page, request string
		clicks              []string // up to the request; NAME=VALUE fills a field
		meanwhile           []string // clicks while the response is held
		last, want          string
	}{
		{"a refresh after leaving", "/subjects", "PATCH", []string{"Configure", "compatibility=FULL", "Save"}, nil, leave, "No groups yet"},
		{"a new topic after leaving", "/topics", "POST", []string{"Create topic", "name=a", "Create"}, nil, leave, "No groups yet"},
		{"a new topic under another dialog", "/topics", "POST", []string{"Create topic", "name=b", "Create"},
			[]string{"Cancel", "Create topic"}, "", "Create a topic"},
		{"a refresh under another dialog", "/topic?name=orders", "POST", []string{"Add partitions", "Add"},
			[]string{"Cancel", "Delete records"}, "", "Delete records of orders"},
		{"a plan under another dialog", "/topic?name=orders&tab=configs&q=retention.ms", "POST", []string{"Edit", "value=1", "Save"},
			[]string{"Cancel", "Delete records"}, "", "Delete records of orders"},
		{"a dialog after a closed one", "/subjects", "GET api/v1/subject/config", []string{"Configure"},
			[]string{"Register a schema"}, "top.close()", "Configure the registry"},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := &browser{t, b.ctx}
			b.open("/missing")
			b.sees("no such page")
			b.open(c.page)
			b.hold(c.request)
			for _, step := range c.clicks {
				if name, value, ok := strings.Cut(step, "="); ok {
					b.enter(name, value)
				} else {
					b.click(step)
				}
			}
			b.until(`window.release`)
			for _, label := range c.meanwhile {
				b.click(label)
			}
			b.until(`(() => { ` + c.last + `; release(); return true; })()`)
			b.until(`settled`)
			b.sees(c.want)
		})
	}
}

// hold keeps back the response to the next request that begins like "METHOD path", until a script calls release(). The page
// then handles it before any event. settled becomes true after the events that follow.
func (b *browser) hold(request string) {
	b.until(`(real => {
		window.release = window.settled = null;
		return window.fetch = async (url, options) => {
			if (!(options.method + ' ' + url).startsWith(%s)) return real(url, options);
			window.fetch = real;
			const response = await real(url, options), text = await response.text();
			await new Promise(resolve => { release = resolve; });
			requestAnimationFrame(() => setTimeout(() => { settled = true; }));
			return Object.assign(response, {text: async () => text});
		};
	})(fetch)`, request)
}

// export returns the file of an export whose result has a text.
func (b *browser) export(format, result string) string {
	b.until(`URL.createObjectURL = blob => { window.file = ''; blob.text().then(text => { file = text; }); return 'data:,'; }`)
	b.until(`HTMLAnchorElement.prototype.click = function() { this.download || HTMLElement.prototype.click.call(this); }`)
	b.click("Export")
	b.enter("format", format)
	b.fits("export")
	b.click("Export")
	b.sees(result)
	b.fits("exported")
	b.click("Close")
	b.until(`file`)
	text, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](`file`))
	if err != nil {
		b.t.Fatal(err)
	}
	return text
}

func (b *browser) resetAndTrim() {
	b.open("/group?id=billing")
	b.click("Reset")
	b.enter("to", "offset", "offset", "7")
	b.fits("reset-partition")
	b.click("Show plan")
	b.sees("Apply this plan?")
	b.until(`top.querySelectorAll('tbody tr').length === 1`)
	b.click("Apply")
	b.sees("Lag in records\n60")
	b.sees("UTC+05:45")
	b.fits("group-partitions")

	b.open("/topic?name=orders&tab=partitions")
	b.click("Delete records")
	b.click("Show plan")
	b.sees("Delete up to 67 records of orders?")
	b.enter("confirm", "order")
	b.click("Delete")
	b.sees("not the topic's name")
	b.fits("trim")
	b.enter("confirm", "orders")
	b.click("Delete")
	b.sees("\n0 records")
	b.fits("emptied")
	b.click("Configs")
	b.enter("q", "retention")
	b.lacks("Loading")
	b.lacks("compression.type")
	b.sees("7d")
	b.fits("search-configs")
}

// cancelWaiting needs a topic "later" with two records that are not due.
func (b *browser) cancelWaiting() {
	b.open("/topic?name=later&tab=partitions")
	b.click("Delete records")
	b.click("Show plan")
	b.sees("2 records not due yet will stay")
	b.fits("trim-waiting")
	b.until(`top.querySelector('[name=cancel_waiting]').checked = true`)
	b.click("Show plan")
	b.sees("Delete up to 2 records of later?", "will never be delivered")
	b.fits("cancel-waiting")
	b.enter("confirm", "later")
	b.click("Delete")
	b.sees("Records deleted")
	b.lacks("not due")
}

func (b *browser) configureNode() {
	b.open("/")
	b.click("Node 1")
	b.sees("Version ", "Throughput", "leader", "orders")
	b.lacks("compression.type")
	b.fits("node-status")
	b.click("Configs")
	b.sees("compression.type")
	b.enter("q", "log.retention.ms")
	b.lacks("compression.type")
	b.until(`[...top.querySelectorAll('tr')].find(e => e.textContent.startsWith('log.retention.ms'))
		?.querySelector('button').dispatchEvent(new Event('click'))`)
	b.enter("value", "36h", "source", "cluster")
	b.fits("edit-node")
	b.click("Save")
	b.sees("(7d -> 36h)", "no topic loses records now")
	b.fits("preview-node")
	b.click("Change anyway")
	b.sees("129600000\n36h")
	b.fits("node")
	b.click("Reset")
	b.click("Reset")
	b.lacks("129600000")
}

func (b *browser) changeSchemas() {
	b.open("/subjects")
	b.click("Register a schema")
	b.enter("name", "orders-value", "schema", `"int"`)
	b.click("Register")
	b.click("New version")
	b.enter("schema", `"boolean"`)
	b.click("Register")
	b.sees("compatible")
	b.fits("register")
	b.click("Cancel")
	b.click("Configure")
	b.enter("compatibility", "NONE")
	b.fits("configure")
	b.click("Save")
	b.sees("Compatibility\nNONE")
	b.click("New version")
	b.enter("schema", `"boolean"`)
	b.click("Register")
	b.sees("Versions\n2")
	b.click("Delete")
	b.sees("with 2 versions")
	b.enter("version", "all")
	b.click("Delete")
	b.sees("This version is soft-deleted")
	b.fits("soft-deleted")
	b.open("/subjects?deleted=true")
	b.sees("Latest version")
	b.fits("deleted-subjects")
	b.click("orders-value")
	b.click("Delete permanently")
	b.enter("version", "all", "confirm", "orders-value")
	b.fits("delete-schema")
	b.click("Delete")
	b.sees("No subjects to show")
	b.fits("no-subjects")
}
