package registry

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"chronik/actors/actortest/stage"
	"chronik/actors/cluster"
	"chronik/actors/node/budget"
	"chronik/protocol/acl"
	"chronik/protocol/config"
	"chronik/protocol/schemaapi"
)

// fixture runs requests against a state, without a log. The user root may do everything, owner everything to the topic
// orders, and reader may read it.
type fixture struct {
	*Service
	stage  *stage.Stage
	state  *state
	losses int64
	log    []change
}

func newFixture(t testing.TB) *fixture {
	st, cfg := stage.New(t, 7), config.Default()
	cfg.Access.Authorize = true
	cfg.Access.Policy.SuperUsers = []string{"User:root"}
	cfg.Access.MaxStaleness = time.Hour
	st.Node.Config = func() *config.Broker { return cfg }
	allow := func(user string, op acl.Operation) acl.ACL {
		return acl.ACL{Resource: acl.Topic, Pattern: acl.Literal, Name: "orders", Principal: "User:" + user, Host: "*",
			Operation: op, Permission: acl.Allow}
	}
	im := *st.Node.View.Image()
	im.Access = &cluster.Access{ACLs: new(acl.Set).With(allow("owner", acl.All), allow("reader", acl.Read))}
	st.Node.View.Publish(&im)
	st.Node.View.Confirm(st.Monotonic())
	return &fixture{Service: NewService(st.Node), stage: st, state: newState(&budget.Meter{})}
}

// shorthand is an Avro record with fields: <a b=0> has a default for b, and <a:T> gives a the type T.
var shorthand = regexp.MustCompile(`<([^>]*)>`)

// parseLine reads "METHOD PATH [BODY]".
func parseLine(user, line string) *query {
	parts := append(strings.SplitN(line, " ", 3), "")
	body := shorthand.ReplaceAllStringFunc(parts[2], func(short string) string {
		var fields []string
		for name := range strings.FieldsSeq(strings.Trim(short, "<>")) {
			rest := `"int"`
			if before, value, ok := strings.Cut(name, "="); ok {
				name, rest = before, `"int", "default": `+value
			} else if before, typ, ok := strings.Cut(name, ":"); ok {
				name, rest = before, `"`+typ+`"`
			}
			fields = append(fields, fmt.Sprintf(`{"name": %q, "type": %s}`, name, rest))
		}
		return fmt.Sprintf(`"schema":%q`, `{"type": "record", "name": "R", "fields": [`+strings.Join(fields, ",")+`]}`)
	})
	return &query{Method: parts[0], Path: parts[1], body: []byte(body), Caller: caller{Principal: "User:" + user}}
}

func (f *fixture) run(q *query) *result {
	r, changes := f.runAlone(f.state, q, f.losses)
	f.log = append(f.log, changes...)
	return r
}

func (f *fixture) do(format string, args ...any) schemaapi.Response {
	return f.run(parseLine("root", fmt.Sprintf(format, args...))).response()
}

var noise = regexp.MustCompile(`"guid":"[^"]*",|"schemaType":"AVRO",|\\"type\\":\\"record\\",\\"name\\":\\"R\\",|\\"`)

// TestScripts runs the files of testdata; -rewrite records them. The command is the user. Schemas are abridged.
func TestScripts(t *testing.T) {
	datadriven.Walk(t, "testdata/scripts", func(t *testing.T, path string) {
		f := newFixture(t)
		datadriven.RunTest(t, path, func(_ *testing.T, d *datadriven.TestData) string {
			var out strings.Builder
			for line := range strings.Lines(d.Input) {
				r := f.run(parseLine(d.Cmd, strings.TrimSpace(line))).response()
				if err := r.Err(); err != nil {
					fmt.Fprintf(&out, "%d %.110s\n", err.Code, err.Message)
				} else {
					fmt.Fprintf(&out, "%s\n", noise.ReplaceAll(r.Body, nil))
				}
			}
			return out.String()
		})
	})
}
