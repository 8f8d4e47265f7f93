package acl

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func pick[T any](r *rand.Rand, of ...T) T { return of[r.IntN(len(of))] }

// randomName has few letters, so that names are often prefixes of each other.
func randomName(r *rand.Rand) (name string) {
	for range 1 + r.IntN(3) {
		name += pick(r, "a", "a", "b", "b", "*")
	}
	return name
}

func randomACLs(r *rand.Rand, n int) (out []ACL) {
	for range n {
		out = append(out, ACL{pick(r, Topic, Topic, Group), pick(r, Literal, Prefixed), randomName(r),
			pick(r, "User:a", "User:b", Everyone), pick(r, "*", "*", "10.0.0.1"),
			pick(r, All, Read, Write, Alter, Delete, Create, Describe, AlterConfigs, DescribeConfigs),
			pick(r, Allow, Allow, Deny)})
	}
	return out
}

func randomRequest(r *rand.Rand) Request {
	return Request{pick(r, "User:a", "User:b", "Other:c", "User:root"), pick(r, "10.0.0.1", "10.0.0.2"),
		pick(r, Topic.Operations()...), pick(r, Topic, Group), randomName(r)}
}

// model is the rule as Kafka's documentation states it, without any index.
func model(p *Policy, acls []ACL, r Request) bool {
	implied := map[Operation][]Operation{Describe: {Read, Write, Delete, Alter}, DescribeConfigs: {AlterConfigs}}
	var covered, allowed, denied bool
	for _, a := range acls {
		if a.Resource != r.Resource || (a.Pattern == Literal && a.Name != "*" && a.Name != r.Name) ||
			(a.Pattern == Prefixed && !strings.HasPrefix(r.Name, a.Name)) {
			continue
		}
		covered = true
		if (a.Principal != r.Principal && a.Principal != "User:*") || (a.Host != r.Host && a.Host != "*") {
			continue
		}
		exact := a.Operation == All || a.Operation == r.Operation
		denied = denied || (a.Permission == Deny && exact)
		allowed = allowed || (a.Permission == Allow && (exact || slices.Contains(implied[r.Operation], a.Operation)))
	}
	return r.Principal == "User:root" || (!denied && (allowed || (!covered && p.AllowIfNoACL)))
}

func TestDecideAgreesWithModel(t *testing.T) {
	t.Parallel()
	outcomes := map[string]int{}
	for seed := range uint64(500) {
		r := rand.New(rand.NewPCG(seed, 1))
		p := &Policy{SuperUsers: []string{"User:root"}, AllowIfNoACL: seed%2 == 0}
		acls := randomACLs(r, r.IntN(40))
		s := (*Set)(nil).With(acls...)
		for range 100 {
			q := randomRequest(r)
			d := p.Decide(s, q)
			if d.Allowed != model(p, acls, q) {
				t.Fatalf("seed %d: %+v is decided as %+v by %v", seed, q, d, acls)
			}
			if d.Rule != nil && (!d.Rule.Covers(q.Name) || (d.Rule.Permission == Allow) != d.Allowed) {
				t.Fatalf("seed %d: %v cannot have decided %+v", seed, d.Rule, q)
			}
			outcomes[fmt.Sprint(d.Allowed, d.Reason)]++
		}
	}
	if len(outcomes) != 6 {
		t.Errorf("not every outcome occurred: %v", outcomes)
	}
}

func TestAllowsAnyAgreesWithModel(t *testing.T) {
	t.Parallel()
	names := []string{""}
	for i := 0; len(names[i]) < 4; i++ {
		for _, letter := range []string{"a", "b", "*", "z"} {
			names = append(names, names[i]+letter)
		}
	}
	for seed := range uint64(1000) {
		r := rand.New(rand.NewPCG(seed, 2))
		p := &Policy{SuperUsers: []string{"User:root"}, AllowIfNoACL: seed%4 == 0}
		acls, q := randomACLs(r, r.IntN(30)), randomRequest(r)
		got := p.AllowsAny((*Set)(nil).With(acls...), q)
		want := slices.ContainsFunc(names[1:], func(name string) bool {
			q.Name = name
			return model(p, acls, q)
		})
		if got != want {
			t.Fatalf("seed %d: %v for %+v with %v", seed, got, q, acls)
		}
	}
}

// TestSetChanges: adding or removing ACLs affects no others, and no earlier set.
func TestSetChanges(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(3, 3))
	var s *Set
	want := map[ACL]bool{}
	for step := range 300 {
		before, kept := s, slices.Clone(s.All())
		change := randomACLs(r, r.IntN(5))
		for range min(len(kept), 3) {
			change = append(change, pick(r, kept...))
		}
		add := r.IntN(2) == 0
		s = before.Without(change...)
		if add {
			s = before.With(change...)
		}
		for _, a := range change {
			delete(want, a)
			if add {
				want[a] = true
			}
		}
		var list []ACL
		for a := range want {
			list = append(list, a)
		}
		if !reflect.DeepEqual(s, (*Set)(nil).With(list...)) || len(s.All()) != len(want) {
			t.Fatalf("step %d: %v, want %v", step, s.All(), list)
		}
		if !slices.Equal(before.All(), kept) {
			t.Fatalf("step %d changed the earlier set", step)
		}
	}
}

func TestSelect(t *testing.T) {
	t.Parallel()
	entry := func(p PatternType, name string) ACL { return ACL{Topic, p, name, "User:a", "*", Read, Allow} }
	star := entry(Literal, "*")
	exact := entry(Literal, "ab")
	prefix := entry(Prefixed, "a")
	same := entry(Prefixed, "ab")
	s := (*Set)(nil).With(same, prefix, exact, star, entry(Literal, "b"))
	name := "ab"
	for pattern, want := range map[PatternType][]ACL{
		Literal: {exact}, Prefixed: {same}, AnyPattern: {exact, same}, Match: {star, exact, prefix, same},
	} {
		f := Filter{Resource: Topic, Pattern: pattern, Name: &name, Operation: AnyOperation, Permission: AnyPermission}
		if got, _ := s.Select(&f); !slices.Equal(got, want) {
			t.Errorf("%v: %v", pattern, got)
		}
	}
}

func TestHostsAreComparedAsAddresses(t *testing.T) {
	t.Parallel()
	s := (*Set)(nil).With(ACL{Topic, Literal, "t", Everyone, "*", All, Allow},
		ACL{Topic, Literal, "t", Everyone, "0:0:0:0:0:0:0:1", All, Deny})
	for host, want := range map[string]bool{"::1": false, "::1%lo": false, "::2": true, "127.0.0.1": true} {
		if d := new(Policy).Decide(s, Request{"User:a", host, Read, Topic, "t"}); d.Allowed != want {
			t.Errorf("%s: %+v", host, d)
		}
	}
}

// TestLeast: the result allows every request, and none of its ACLs can be left out.
func TestLeast(t *testing.T) {
	t.Parallel()
	for seed := range uint64(100) {
		r := rand.New(rand.NewPCG(seed, 4))
		var requests []Request
		for range 30 {
			if q := randomRequest(r); q.Name != Wildcard && slices.Contains(q.Resource.Operations(), q.Operation) {
				requests = append(requests, q)
			}
		}
		s := (*Set)(nil).With(Least(requests, pick(r, nil, []string{"ab"}, []string{"ab", "a"}))...)
		allows := func(s *Set) bool {
			return !slices.ContainsFunc(requests, func(q Request) bool { return !new(Policy).Decide(s, q).Allowed })
		}
		if !allows(s) {
			t.Fatalf("seed %d: %v do not allow %v", seed, s.All(), requests)
		}
		for _, a := range s.All() {
			if allows(s.Without(a)) {
				t.Fatalf("seed %d: %v is not needed", seed, a)
			}
		}
	}
	wild := []Request{{"User:a", "h", Read, Group, "*"}, {Everyone, "h", Read, Group, "g"}}
	if got := Least(wild, nil); len(got) > 0 {
		t.Errorf("a client's choice of names gave a wildcard: %v", got)
	}
}

// TestStoredForm pins the JSON of the metadata log.
func TestStoredForm(t *testing.T) {
	t.Parallel()
	const stored = `{"resourceType":"TRANSACTIONAL_ID","patternType":"PREFIXED","name":"n","principal":"User:a",` +
		`"host":"*","operation":"DESCRIBE_CONFIGS","permission":"DENY"}`
	want := ACL{TransactionalID, Prefixed, "n", "User:a", "*", DescribeConfigs, Deny}
	var got ACL
	if err := json.Unmarshal([]byte(stored), &got); err != nil || got != want {
		t.Errorf("%v, %v", got, err)
	}
	if b, err := json.Marshal(want); err != nil || string(b) != stored {
		t.Errorf("%s, %v", b, err)
	}
}

func TestWidensWhereNoACLMeansOpen(t *testing.T) {
	p := Policy{AllowIfNoACL: true}
	s := new(Set).With(ACL{Resource: Topic, Pattern: Literal, Name: "t", Principal: "User:a", Host: "*", Operation: Read, Permission: Allow})
	if !p.Widens(s, "t", "open") || p.Widens(s, "open", "t") || p.Widens(s, "open", "other") {
		t.Error("only a name without ACLs is wider than one that has some")
	}
}

func TestPrincipalWarning(t *testing.T) {
	for principal, want := range map[string]string{
		"User:eve": "", "User:*": "", "User:CN=eve, O=example": "",
		"user:eve": `write "User:eve"`, "USER:eve": `write "User:eve"`, "User :eve": `write "User:eve"`,
		"User: eve": `mean "User:eve"`, "User:": "no name", "User:eve*": "exact name", "Users:eve": "matches no client",
	} {
		if got := PrincipalWarning(principal); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%q: got %q, want %q", principal, got, want)
		}
	}
}
