//go:build e2e

package operator

import (
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

func TestConsoleLinks(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	b, source, n := openBrowser(t), e2e.StartStandalone(t), e2e.StartStandalone(t)
	run := func(at *e2e.Node, args ...string) {
		if out, err := e2e.Run(t, time.Minute, "", e2e.Binary(t), append(args, "-b", at.Addr)...); err != nil {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
	}
	run(source, "topic", "create", "orders", "--config", "min.insync.replicas=1")
	run(source, "topic", "create", "taken")
	run(n, "topic", "create", "taken")
	b.do(chromedp.Navigate("http://" + n.MetricsAddr() + "/#/links"))
	b.sees("No links")

	run(n, "link", "create", "dr", "--source", source.Addr)
	b.click("Topics")
	b.sees("mirror: mirroring")
	b.click("orders")
	b.sees("This topic is a mirror (mirroring) of link dr")
	b.click("Actions")
	b.sees("Delete topic")
	b.until(`!/Produce|Add partitions|Delete records/.test(top.innerText)`)
	b.fits("mirror")
	b.click("Links")
	b.sees("Chronik at "+source.Addr, "1 problem")
	b.fits("links")
	b.click("dr")
	b.sees("taken is not mirrored", "Lag in records\n0", "Not copied: min.insync.replicas=1", "group offsets")
	b.fits("link")
	run(n, "link", "pause", "dr")
	b.sees("paused", "Lag in records\n–")
	consoleUser{t: t}.at(n).expect(404, "GET /link?name=other", "")
}
