//go:build e2e

package operator

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/actortest/pki"
	"chronik/actors/actortest/suite"
	"chronik/cmd/internal/e2e"
)

// TestConsoleBrowsing has what needs no cluster: the keyboard, long lists, marks, all group types and the modes.
func TestConsoleBrowsing(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	b := openBrowser(t)
	n := e2e.StartStandalone(t, "--config", pki.File(t, []byte("offsets.topic.num.partitions=1\n"+
		"transaction.state.log.num.partitions=1\nshare.coordinator.state.topic.num.partitions=1\n"+
		"group.streams.initial.rebalance.delay.ms=0\n"+
		"group.share.min.heartbeat.interval.ms=200\ngroup.share.heartbeat.interval.ms=200\n")))
	c := e2e.CommandLine{T: t, Addrs: []string{n.Addr}}
	b.do(chromedp.Navigate("http://" + n.MetricsAddr() + "/"))
	b.sees("The node is up")

	b.useKeyboard()
	b.turnPages(c)
	b.browse(c, n)
	b.seeGroupTypes(c)

	n.Signal(syscall.SIGTERM)
	n.WaitExit(t, time.Minute)
	n.Args = append(n.Args, "--console", "read-only")
	n.Restart(t)
	b.do(chromedp.Reload())
	b.sees("Read-only")
	for page, shown := range map[string]string{"/topics": "events", "/topic?name=events": "tombstone",
		"/topic?name=events&tab=configs": "cleanup.policy", "/group?id=share": "Lag in records",
		"/node?id=1&q=log.retention": "log.retention.ms", "/subjects": "No subjects",
		"/group?id=share&tab=retries": "no dead-letter topic", "/group?id=share&tab=configs": "share.retry.backoff.ms",
		"/access?tab=groups": "No members"} {
		b.open(page)
		b.sees(shown)
		b.until(`![...top.querySelectorAll('button:not(th *)')]
			.some(e => /Create|Add|Delete|Produce|Edit|Reset|Register|Configure|Set up/.test(e.innerText))`)
	}

	ca := pki.NewCA(t)
	n = e2e.StartStandalone(t, "--config", pki.File(t, []byte("listener.security.protocol.map=PLAINTEXT:SSL\n"+
		"ssl.client.auth=required\nssl.keystore.location="+pki.File(t, ca.Issue("node").PEM())+
		"\nssl.truststore.location="+pki.File(t, ca.CertificatePEM())+"\n")))
	b.do(chromedp.Navigate("http://" + n.MetricsAddr() + "/"))
	b.sees("No way to log in", "SCRAM-SHA-512")
	b.fits("no-login")
	b.logInWithToken()
}

func (b *browser) logInWithToken() {
	key := jose.JSONWebKey{Key: pki.NewCA(b.t).Key, KeyID: "1"}
	keys, keysErr := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{key.Public()}})
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: key}, nil)
	if err = cmp.Or(err, keysErr); err != nil {
		b.t.Fatal(err)
	}
	token, err := jwt.Signed(signer).Claims(jwt.Claims{Issuer: "idp", Subject: "ann", Audience: []string{"kafka"},
		IssuedAt: jwt.NewNumericDate(time.Now()),
		Expiry:   jwt.NewNumericDate(time.Now().Add(time.Hour))}).Serialize()
	if err != nil {
		b.t.Fatal(err)
	}
	n := e2e.StartStandalone(b.t, "--config", pki.File(b.t, []byte(
		"listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT\n"+
			"sasl.enabled.mechanisms=OAUTHBEARER\nsasl.oauthbearer.expected.issuer=idp\n"+
			"sasl.oauthbearer.expected.audience=kafka\nsasl.oauthbearer.groups.claim.name=groups\nsuper.users=User:ann\n"+
			"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n"+
			"sasl.oauthbearer.jwks.endpoint.url=file://"+pki.File(b.t, keys)+"\n")))
	b.do(chromedp.Navigate("http://" + n.MetricsAddr() + "/"))
	b.enter("oauth_token", hostileHTML)
	b.click("Log in")
	b.sees("not a signed JWT")
	b.enter("oauth_token", token)
	b.click("Log in")
	b.sees("ann", "The node is up")

	b.open("/access?tab=acls")
	b.click("Add ACL")
	b.enter("principal", "Group:guests", "permission", "Deny", "name", "orders")
	b.click("Add")
	b.sees("every token without a list of groups")
	b.fits("deny")
	b.click("Add anyway")
	b.sees("ACL added", "Group:guests")
}

// useKeyboard creates the topic events with one record, and opens that.
func (b *browser) useKeyboard() {
	b.tabTo("Topics")
	b.press(kb.Enter)
	b.sees("No topics yet")
	b.tabTo("Create topic")
	b.press(kb.Enter)
	b.sees("Create a topic")
	b.press("events\t1" + kb.Enter)
	b.sees("No records here yet")
	b.tabTo("Produce a record")
	b.press(kb.Enter)
	b.sees("Produce to events")
	b.press("k\ttyped")
	b.tabTo("Produce")
	b.press(kb.Enter)
	b.sees("1 record shown")
	b.tabTo("0")
	b.press(kb.Enter)
	b.sees("Partition 0, offset 0", "typed")
	b.press(kb.Escape)
	b.sees("1 record shown")
	b.until(`document.activeElement.textContent === '0'`)
}

func (b *browser) turnPages(c e2e.CommandLine) {
	c.Run("topic create --partitions 53 wide")
	b.open("/topic?name=wide&tab=partitions")
	b.sees("Page 1 of 2 · 53 in all")
	b.until(`top.querySelectorAll('tbody tr').length === 50`)
	b.fits("paged")
	b.click("Next")
	b.sees("Page 2 of 2")
	b.do(chromedp.Reload())
	b.sees("Page 2 of 2")
	b.until(`top.querySelector('tbody td').innerText === '50'`)
	b.click("Previous")
	b.sees("Page 1 of 2")
}

func (b *browser) browse(c e2e.CommandLine, n *e2e.Node) {
	cl := c.Client(kgo.TransactionalID("x"), kgo.DefaultProduceTopic("events"))
	var committed []*kgo.Record
	for i := range 60 {
		committed = append(committed, kgo.StringRecord(fmt.Sprint("event ", i)))
	}
	committed[59] = &kgo.Record{Key: []byte("k")}
	for i, records := range [][]*kgo.Record{committed, {kgo.StringRecord("rolled back")}} {
		c.Must(cl.BeginTransaction())
		c.Must(cl.ProduceSync(c.Context(), records...).FirstErr())
		c.Must(cl.EndTransaction(c.Context(), i == 0))
	}
	b.open("/topic?name=events&from=start")
	b.sees("50 records shown")
	b.lacks("tombstone")
	b.click("Load newer")
	b.sees("62 records shown")
	b.lacks("Load newer")
	e2e.Eventually(b.t, time.Minute, "the abort marker", func() error {
		text, err := n.Get("/api/v1/topics/events/records?from=62")
		if err == nil && !strings.Contains(text, `"aborted"`) {
			err = fmt.Errorf("got %s", text)
		}
		return err
	})
	b.open("/topic?name=events")
	b.sees("50 records shown", "rolled back")
	b.fits("newest")
	b.click("Load older")
	b.sees("62 records shown", "typed")
	b.open("/topic?name=events&from=59")
	b.until(`[...top.querySelectorAll('tbody td:last-child')].map(e => e.textContent).join() === %s`,
		"event 58,tombstone,abortedrolled back")
	b.fits("marks")
	b.until(`[top.querySelector('tbody td:last-child').click()]`)
	b.sees("Partition 0, offset 59")
	b.press(kb.Escape)
	b.until(`document.activeElement.textContent === '59'`)

	n.Signal(syscall.SIGSTOP) // so that the search is still running
	b.enter("from", "start", "q", "event 5")
	b.click("Show")
	b.until(`top.querySelector('progress')`)
	b.click("Cancel")
	b.sees("Cancelled before a record was found")
	n.Signal(syscall.SIGCONT)
	b.click("Continue")
	b.sees("10 records shown, 62 searched")
}

func (b *browser) seeGroupTypes(c e2e.CommandLine) {
	c.Run("topic create --partitions 1 jobs")
	leave := joinAs(c, "share", "jobs")
	defer joinAs(c, "streams", "jobs")()
	b.open("/group?id=streams")
	b.sees("client-streams", "jobs 0", "Rebalances")
	b.fits("streams-group")
	b.open("/group?id=share")
	b.sees("client-share", "jobs 0", "Rebalances", "joined")
	leave()
	c.Pipe("a\nb\nc\n", "topic produce jobs")
	b.click("Reset offsets")
	b.enter("topic", "jobs")
	b.click("Show plan")
	b.click("Apply")
	b.sees("Offsets reset")
	b.click("Groups")
	b.until(`/^share\s+Empty\s+share\s+node 1\s+3$/m.test(top.innerText)`)
	b.click("share")
	b.sees("Lag in records\n3")
	b.fits("share-group")
}

func TestConsoleCutsALargeRecord(t *testing.T) {
	suite.Require(t, suite.Extended)
	t.Parallel()
	b := openBrowser(t)
	n := e2e.StartStandalone(t)
	c := e2e.CommandLine{T: t, Addrs: []string{n.Addr}}
	c.Run("topic create --partitions 1 --config max.message.bytes=60000000 large")
	value := make([]byte, 50e6)
	_, _ = rand.Read(value)
	c.Must(c.Client(kgo.ProducerBatchMaxBytes(60e6), kgo.MaxBufferedBytes(60e6)).
		ProduceSync(t.Context(), &kgo.Record{Topic: "large", Value: value}).FirstErr())

	b.do(chromedp.Navigate("http://" + n.MetricsAddr() + "/#/topic?name=large"))
	b.sees("cut from 50 MB")
	b.click("0")
	b.sees("only the beginning is shown")
	b.until(`top.innerText.length < 100000`)
	b.fits("large-record")
	// The file is checked where the page hands it to the browser.
	b.until(`URL.createObjectURL = file => {
		file.arrayBuffer().then(data => crypto.subtle.digest('SHA-256', data)).then(sum => {
			window.downloaded = [...new Uint8Array(sum)].map(n => n.toString(16).padStart(2, '0')).join('');
		});
		HTMLAnchorElement.prototype.click = function () { window.fileName = this.download; };
		return '';
	}`)
	b.click("Download value")
	b.until(`window.downloaded === %s && window.fileName === 'large-0-0-value.bin'`,
		fmt.Sprintf("%x", sha256.Sum256(value)))
}
