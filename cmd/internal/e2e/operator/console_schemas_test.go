//go:build e2e

package operator

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"chronik/actors/actortest/suite"
	"chronik/cmd/chronik-server/admin"
	"chronik/cmd/internal/e2e"
	"chronik/protocol/schema"
)

// TestConsoleSchemas goes through nginx with its default Host header, and without a login.
func TestConsoleSchemas(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	e2e.Needs(t, "nginx")
	b, addr := openBrowser(t), fmt.Sprint("127.0.0.1:", e2e.FreePorts(t, 1)[0])
	home := "http://" + addr + "/kafka/"
	n := e2e.StartStandalone(t, "--console-url", home)
	startNginx(t, addr, []*e2e.Node{n})
	direct := consoleUser{t: t}.at(n)
	direct.await("GET /subjects", "", "items")
	registryURL := "http://" + n.MetricsAddr() + "/registry"
	registry, err := admin.OutsideRegistry(admin.RegistryAddress{URL: registryURL})
	if err != nil {
		t.Fatal(err)
	}
	for _, more := range []string{"", `,{"name":"note","type":"string","doc":"<img src=x>","default":""}`} {
		text := `{"type":"record","name":"shop.Order","fields":[{"name":"id","type":"long"},{"name":"amount","type":"int"}` + more + `]}`
		if _, err := registry.Register(t.Context(), "orders-value", schema.Definition{Text: text}, false); err != nil {
			t.Fatal(err)
		}
	}
	direct.expect(200, "POST /topics", `{"name":"orders","partitions":1}`)
	direct.expect(200, "POST /topics/orders/records?value_schema=orders-value@1", `{"key":"a","value":{"id":1,"amount":20}}`)
	outsider := consoleUser{t: t}.at(e2e.StartStandalone(t, "--console-registry", registryURL))
	outsider.await("GET /subjects", "", "orders-value")

	b.do(chromedp.Navigate(strings.Replace(home, "127.0.0.1", "localhost", 1))) // another site's name for the proxy
	b.sees("open the console at the address in --console-url")
	b.do(chromedp.Navigate(home + "#/topic?name=orders&tab=schemas"))
	b.sees("Validation is off")
	b.click("Edit validation")
	b.enter(`"confluent.value.schema.validation"`, "true")
	b.fits("edit-validation")
	b.click("Save")
	b.sees("Validation\nReport only")
	direct.expect(200, "POST /topics/orders/records", `{"value":{"base64":"AAAAAGMB"}}`)
	b.sees("would be refused", "shop.Order")
	b.fits("topic-schemas")
	b.produceAndFilter()

	b.open("/subjects")
	b.sees("Latest version")
	b.fits("subjects")
	b.click("orders-value")
	b.click("Search the newest records of all topics")
	b.sees("BACKWARD", "<img src=x>", "has records of version 2, 1")
	b.fits("subject")
	b.click("Diff")
	b.sees(`+      "name": "note"`)
	b.fits("diff")
	b.enter("base", "2")
	b.sees("No differences")
}

func (b *browser) produceAndFilter() {
	b.open("/topic?name=orders")
	b.click("Produce a record")
	b.enter("value", `{"id": 2, "amount": "much"}`)
	b.click("Produce")
	b.sees("does not match version 2", "amount")
	b.fits("produce-by-schema")
	b.enter("value", `{"id": 9007199254740993, "amount": 250, "note": "<img src=x>"}`)
	b.click("Produce")
	b.sees("3 records shown", `{"id":9007199254740993,`, "not decoded")
	b.fits("decoded")
	b.enter("where", "value.amount > 100", "columns", "value.note, twice=value.amount*2")
	b.click("Show")
	b.sees("1 record shown", "<img src=x>\t500", "Skipped 1 record")
	b.fits("filtered")
	b.click("2")
	b.sees(`"id": 9007199254740993`, "Avro shop.Order, schema 2")
	b.fits("decoded-record")
}
