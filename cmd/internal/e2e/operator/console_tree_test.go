//go:build e2e

package operator

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/pki"
	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestConsoleRecordsAndSafeguards has the tree, the keys, and the pages of a node with an object store.
func TestConsoleRecordsAndSafeguards(t *testing.T) {
	suite.Require(t, suite.Integration)
	t.Parallel()
	b, store := openBrowser(t), t.TempDir()
	n := e2e.StartStandalone(t, "--object-store", "file://"+store, "--config", pki.File(t, []byte(
		"transaction.state.log.num.partitions=1\noffsets.topic.num.partitions=1\n")))
	c := e2e.CommandLine{T: t, Addrs: []string{n.Addr}}
	b.do(chromedp.Navigate("http://" + n.MetricsAddr() + "/"))
	b.sees("Not secured", "No restore point")
	b.fits("safeguards")
	b.readTrees(c)
	b.checkParser()
	b.followBackups(c, store)
	b.abortTransaction(c)
}

// copies clicks the last button of a kind, and checks the text that the page hands to the browser.
func (b *browser) copies(selector, want string) {
	b.t.Helper()
	b.until(`navigator.clipboard.writeText = async text => { window.copied = text; }`)
	b.until(`[...top.querySelectorAll(%s)].slice(-1).map(e => e.click()).length`, selector)
	b.until(`window.copied === %s`, want)
}

func (b *browser) readTrees(c e2e.CommandLine) {
	const (
		odd = ` {"b":1.0,"2":1e400,"b":-0, "name":"M\u00fcller","hidden":"a\u202eb\\u202e\udb40\udc41","1":[ 9007199254740993 ]}`
		all = ".tools button:last-child"
	)
	large := "[" + strings.Repeat(`{"n":"0123456789"},`, 50000) + "0]"
	values := []string{odd, `{"a": 1,}`, large, strings.Repeat("[", 200000) + strings.Repeat("]", 200000)}
	for i := len(values); i <= 50; i++ {
		values = append(values, fmt.Sprint("record ", i))
	}
	c.Run("topic create --partitions 1 --config retention.ms=36h odd")
	var records []*kgo.Record
	for _, v := range values {
		records = append(records, &kgo.Record{Topic: "odd", Value: []byte(v)})
	}
	records[1].Headers = []kgo.RecordHeader{{Key: "from", Value: []byte(`"K\u00f6ln"`)}}
	c.Must(c.Client().ProduceSync(c.Context(), records...).FirstErr())

	b.open("/topic?name=odd&from=start")
	b.sees("Retention 36h", "Policy delete", "Delay none", "Müller")
	b.lacks("Size –")
	b.lacks("Delete topic")
	b.until(`/^Time \(UTC.*\)$/.test(top.querySelector('th:nth-child(3)').innerText)`)
	b.until(`/^[\d-]+ [\d:]+\.\d{3}$/.test(top.querySelector('td:nth-child(3)').innerText)`)
	b.onFirstScreen("tbody tr:nth-child(5)")
	b.click("0")
	b.until(`[...top.querySelectorAll('.tree .row')].map(e => e.textContent).join('|') === %s`,
		`{|"b": 1.0,duplicate key|"2": 1e400,|"b": -0,duplicate key|"name": "Müller",|"hidden": "a\u202eb\\u202e\udb40\udc41",|`+
			`"1": [|9007199254740993|]|}`)
	b.fits("tree")
	b.copies(all, odd)
	b.copies(".fold ~ .copy", "[ 9007199254740993 ]")
	b.click("Fold")
	b.sees(`"1": [1 item]`)
	b.press(kb.ArrowRight)
	b.sees("offset 1", "Not valid JSON", `{"a": 1,}`, "Köln")
	b.press(kb.ArrowRight)
	b.click("… 49,901 more")
	b.sees("49,801 more")
	b.until(`top.querySelectorAll('*').length < 10000`)
	b.copies(all, large)
	b.click("Next")
	b.sees("offset 3", "[1 item]")
	b.press(kb.ArrowLeft)
	b.sees("offset 2")
	b.click("Close")
	b.lacks("Download value")
	b.press("/")
	b.until(`document.activeElement.name === 'q'`)
	b.enter("q", "Müller")
	b.press(kb.Enter)
	b.sees("1 record shown, 51 searched")

	b.open("/topic?name=odd")
	b.sees("50 records shown")
	b.click("1")
	b.press(kb.ArrowRight) // beyond what the list has loaded
	b.sees("offset 0", "duplicate key")
	b.click("Close")
}

// onFirstScreen checks that a phone shows an element without scrolling.
func (b *browser) onFirstScreen(selector string) {
	b.t.Helper()
	b.do(chromedp.EmulateViewport(375, 667))
	b.until(`(box => box?.height > 0 && box.bottom + scrollY <= innerHeight && box.left < innerWidth)
		(top.querySelector(%s)?.getBoundingClientRect())`, selector)
	b.do(chromedp.EmulateViewport(1200, 800))
}

// checkParser compares the tree's parser with the browser's on seeded random values.
func (b *browser) checkParser() {
	b.until(`import('./assets/syntax.js').then(({parseJSON}) => {
		let seed = 1;
		const pick = all => all[(seed = seed * 48271 %% 2147483647) %% all.length];
		const text = () => [0, 0, 0].map(() => pick(['', '"', '\\', ',', ':', '{', ']', ' ', '\n', 'ü'])).join('');
		const some = depth => Array.from({length: pick([0, 1, 2, 3])}, () => value(depth + 1));
		const value = depth => pick([text, () => pick([null, true, -1.5e30, 0]), ...depth > 4 ? [] :
			[() => some(depth), () => Object.fromEntries(some(depth).map(v => [text(), v]))]])();
		window.differences = Array.from({length: 2000}, () => JSON.stringify(value(0), null, pick([0, 1, '\t']))).filter(source => {
			const rebuild = node => !node.children ? JSON.parse(source.slice(node.start, node.end)) :
				source[node.end - 1] === ']' ? node.children.map(rebuild) : Object.fromEntries(node.children.map(c => [c.key, rebuild(c)]));
			return JSON.stringify(rebuild(parseJSON(source))) !== JSON.stringify(JSON.parse(source));
		});
	})`)
	b.until(`window.differences?.length === 0`)
}

func (b *browser) followBackups(c e2e.CommandLine, store string) {
	c.Run("backup create")
	c.Run("backup verify --quick")
	b.open("/backups")
	b.sees("manual", "not known", "No complete point has passed")
	c.Run("backup verify")
	b.do(chromedp.Reload())
	b.sees("passed", " ago")
	b.fits("backups")

	packs, err := filepath.Glob(filepath.Join(store, "backups/data/*/pack*"))
	if err != nil || len(packs) == 0 {
		b.t.Fatalf("packs: %v, %v", packs, err)
	}
	c.Must(os.Remove(packs[0]))
	c.Fails(1, "missing or corrupt", "backup verify")
	b.do(chromedp.Reload())
	b.sees("failed", "missing or corrupt objects", "Not known")
	b.lacks(" ago")
}

func (b *browser) abortTransaction(c e2e.CommandLine) {
	cl := c.Client(kgo.TransactionalID(hostileHTML))
	c.Must(cl.BeginTransaction())
	c.Must(cl.ProduceSync(c.Context(), &kgo.Record{Topic: "odd"}).FirstErr())
	b.click("Transactions")
	b.sees(hostileShown, "odd 0")
	b.fits("transactions")
	b.click("Abort")
	b.click("Abort")
	b.sees("No transaction is open")
}
