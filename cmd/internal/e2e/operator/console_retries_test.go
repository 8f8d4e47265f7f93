//go:build e2e

package operator

import (
	"context"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/pki"
	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestConsoleRetries sets up a share group, lets one record wait and one fail, and sends that one again.
func TestConsoleRetries(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	b := openBrowser(t)
	n := e2e.StartStandalone(t, "--config", pki.File(t, []byte("offsets.topic.num.partitions=1\n"+
		"transaction.state.log.num.partitions=1\nshare.coordinator.state.topic.num.partitions=1\n"+
		"group.share.min.heartbeat.interval.ms=200\ngroup.share.heartbeat.interval.ms=200\n")))
	c := e2e.CommandLine{T: t, Addrs: []string{n.Addr}}
	c.Run("topic create --partitions 1 orders")
	b.do(chromedp.Navigate("http://" + n.MetricsAddr() + "/#/group?id=jobs&tab=retries"))
	b.sees("no dead-letter topic")
	b.click("Set up retries")
	b.enter(`"share.retry.backoff.ms"`, "10min")
	b.click("Show plan")
	b.sees("Create the topic dlq.jobs")
	b.fits("setup-retries")
	b.click("Apply")
	b.sees("No dead letters")
	b.click("Configs")
	b.enter("q", "share.auto.offset.reset")
	b.until(`top.querySelector('tbody td')?.textContent.startsWith('share.auto.offset.reset')`)
	b.click("Edit")
	b.enter("value", "earliest")
	b.click("Save")
	b.sees("Saved")
	b.enter("q", "errors.deadletterqueue.topic.name")
	b.until(`top.querySelector('tbody td')?.textContent.startsWith('errors.deadletterqueue.topic.name')`)
	b.click("Reset")
	b.click("Reset")
	b.sees("dropped without a dead letter")
	b.click("Cancel")

	c.Pipe("later\n"+hostileHTML+"\n", "topic produce orders")
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	member := c.Client(kgo.ConsumeTopics("orders"), kgo.ShareGroup("jobs"))
	receive := func(n int) (all []*kgo.Record) {
		for len(all) < n {
			all = append(all, member.PollFetches(ctx).Records()...)
			c.Must(ctx.Err())
		}
		return all
	}
	got := receive(2)
	got[0].Ack(kgo.AckRelease)
	got[1].Ack(kgo.AckReject)
	c.Must(member.FlushAcks(ctx))
	c.Run("topic consume dlq.jobs --from-beginning --max 1")
	b.open("/group?id=jobs&tab=retries")
	b.sees("Waiting records: 1", "Offset rejected by client", hostileShown)
	b.fits("dead-letters")
	b.click("Send again")
	b.click("Show plan")
	b.sees("Send 1 record of orders to orders?", "other reader")
	b.fits("resend-letters")
	b.click("Send")
	b.sees("Sent again\n1")
	if again := receive(1)[0]; string(again.Value) != hostileHTML {
		t.Errorf("got %q again", again.Value)
	}
	b.click("Send all again")
	b.click("Show plan")
	b.sees("nothing to send", "1 letter sent before")
	b.click("Cancel")

	// For a user without rights on orders, the broker omits its offsets.
	b.lacks("that you may see")
	b.until(`window.hiding = import('./assets/api.js').then(({session}) => {
		const realFetch = fetch.bind(window);
		session.user = 'ann';
		window.fetch = async (url, options) => {
			const response = await realFetch(url, options);
			if (!session.user || !url.includes('/group?')) return response;
			return Response.json({...await response.json(), offsets: [], lag: -1, waiting: undefined});
		};
		return session;
	})`)
	b.click("Refresh")
	b.sees("Waiting records: –", "only the topics that you may see")
	b.click("Status")
	b.sees("Lag in records", "only the topics that you may see")
	b.until(`hiding.then(session => { session.user = ''; })`)
	b.click("Retries")
	b.sees("Waiting records: 1", "Offset rejected by client")

	// With fast timers, the waiting records are polled and the letters are not. A tail outlasts a busy node.
	b.until(`((realFetch, realTimeout) => {
		Object.assign(window, {asked: [], busy: 0, setTimeout: f => realTimeout(f, 20)});
		return window.fetch = async (url, options) => {
			asked.push(url);
			if (busy === 0 || !url.includes('/records')) return realFetch(url, options);
			busy--;
			return new Response('busy', {status: 503});
		};
	})(fetch.bind(window), setTimeout.bind(window))`)
	b.click("Refresh")
	b.until(`asked.filter(url => url.includes('/group?')).length > 20`)
	b.until(`asked.filter(url => url.includes('/dead-letters')).length === 1`)
	b.open("/topic?name=orders&from=end")
	b.until(`asked.some(url => url.includes('cursor='))`)
	b.until(`busy = 2`)
	b.until(`busy === 0`)
	c.Pipe("after the pause\n", "topic produce orders")
	b.sees("after the pause")
}
