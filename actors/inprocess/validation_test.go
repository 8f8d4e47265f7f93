package inprocess

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"chronik/actors/api/admincall"
	"chronik/protocol/config"
	"chronik/protocol/extension"
)

func TestProducersContinueAfterValidationFails(t *testing.T) {
	t.Parallel()
	c, ctx := startWith(t, Options{Nodes: 1, HTTP: true}), generous(t)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	plain := clientOf(t, c.Addrs()[0])
	_, err := kadm.NewClient(plain).CreateTopic(ctx, 1, 1,
		map[string]*string{config.ValidateValues: new("true"), config.ValidationLevel: new("payload")}, "t")
	must(err)
	expectPost(t, c.RegistryURLs()[0]+"/subjects/t-value/versions", "application/json",
		`{"schemaType":"JSON","schema":"{\"properties\":{\"n\":{\"type\":\"integer\"}}}"}`, 200)
	const invalid = `{"n":true}`
	send := func(cl *kgo.Client, payloads ...string) {
		t.Helper()
		for _, p := range payloads {
			err := cl.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: []byte("\x00\x00\x00\x00\x01" + p)}).FirstErr()
			if p != invalid {
				must(err)
			} else if !errors.Is(err, kerr.InvalidRecord) {
				t.Fatalf("an invalid record got %v", err)
			}
		}
	}
	send(plain, invalid, "1", invalid, "2")
	txn := clientOf(t, c.Addrs()[0], kgo.TransactionalID("x"))
	for _, payloads := range [][]string{{invalid}, {"3"}, {"0", invalid}, {"4"}} {
		must(txn.BeginTransaction())
		send(txn, payloads...)
		must(txn.EndTransaction(ctx, kgo.TransactionEndTry(!slices.Contains(payloads, invalid))))
	}

	reader, got := clientOf(t, c.Addrs()[0], kgo.ConsumeTopics("t"), kgo.FetchIsolationLevel(kgo.ReadCommitted())), ""
	for !strings.HasSuffix(got, "4") && ctx.Err() == nil {
		reader.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got += string(r.Value[5:]) })
	}
	found, err := extension.Do(ctx, plain, admincall.SchemaViolations, admincall.ViolationsRequest{Topic: "t"})
	must(err)
	if v := found.Violations; got != "1234" || len(v) != 1 || v[0].Records < 4 || !strings.Contains(v[0].Reason, `field "n"`) {
		t.Errorf("read %q, with the violations %+v", got, found)
	}
}
